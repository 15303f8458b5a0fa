// Checks when an attempt has the note that lets another worker end it.
import { setTimeout as delay } from 'node:timers/promises';
import { Context, type Info } from '@temporalio/activity';
import { MockActivityEnvironment } from '@temporalio/testing';
import { DefaultLogger } from '@temporalio/worker';
import { ToolLoopAgent, type ToolSet } from 'ai';
import { MockLanguageModelV3 } from 'ai/test';
import { z } from 'zod';
import { agentActivity } from '../../src/activities/agent-activity';
import { type NoteStore, NoteTaken, openAttemptNote } from '../../src/activities/attempt/attempt-note';
import type { AnyAgent } from '../../src/activities/define-agent';
import { Work } from '../../src/activities/local-run/work';
import type { Envelope } from '../../src/core/attempt/envelope';
import { CadreError } from '../../src/core/errors/failures';
import { modelAgent } from '../../src/models/model-agent';
import type { ToolContext } from '../../src/models/tools/tool-types';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { MemoryLedger } from '../../src/storage/ledger/memory-ledger';
import { agent } from '../support/agents';
import { until } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const ENVELOPE: Envelope = { root: 'task/run', step: 'a', kind: 'act', term: 1, version: 1 };
const REQUEST = { goal: 'a goal', instruction: 'Go', outputs: {}, inlineMaximum: 1000, attemptsAllowed: 4 };
const ADDRESS = { token: '', execution: { workflowId: 'task', runId: 'run' }, activityId: 'a' };
const NAMED = { name: 'clerk', description: 'Books', stream: false };

const folder = TemporaryFolder.ofEachTest();
let noted = 0;
let seen: string[] = [];
beforeEach(() => {
  noted = 0;
  seen = [];
});
const look = (place: string): void => void seen.push(`${place}: ${noted} noted`);
const store: NoteStore = {
  addNote() {
    noted += 1;
    return () => void (noted -= 1);
  },
};

/** Returns a model that calls `tools` in its first answer. */
function makeModel(...tools: string[]) {
  return new MockLanguageModelV3({
    doGenerate: async () => {
      look('model');
      const calls = tools
        .splice(0)
        .map((toolName) => ({ type: 'tool-call' as const, toolName, toolCallId: toolName, input: '{}' }));
      return {
        content: calls.length > 0 ? calls : [{ type: 'text', text: 'Done' }],
        finishReason: { unified: calls.length > 0 ? 'tool-calls' : 'stop', raw: undefined },
        usage: {
          inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
          outputTokens: { total: 1, text: 1, reasoning: 0 },
        },
        warnings: [],
      };
    },
  });
}

function makeClerk(effect: 'read' | 'write', run: (context: ToolContext) => unknown = () => look('tool')) {
  const book = {
    description: 'Books',
    input: z.object({}),
    effect,
    onFailure: 'return' as const,
    run: async (_input: object, context: ToolContext) => run(context),
  };
  return modelAgent({ ...NAMED, model: makeModel('book'), instructions: 'Book', tools: { book } });
}

function makeEnvironment(info: Partial<Info> = {}) {
  return new MockActivityEnvironment(
    { startToCloseTimeoutMs: 600_000, ...info },
    { logger: new DefaultLogger('ERROR') },
  );
}

async function runAttempt(of: AnyAgent, notes = store, info: Partial<Info> = {}): Promise<void> {
  const stores = { artifacts: new FileArtifactStore(folder.path), ledger: new MemoryLedger() };
  await makeEnvironment(info).run(
    agentActivity(of, { ...stores, notes, waitsForStores: true }),
    ENVELOPE,
    REQUEST,
  );
}

function timeOut(): never {
  throw new Error('The request timed out');
}

test('a model agent keeps its note during reads, and removes it at its end', async () => {
  await runAttempt(makeClerk('read'));
  expect(seen).toEqual(['model: 1 noted', 'tool: 1 noted', 'model: 1 noted']);
  expect(noted).toBe(0);
});

test.each([
  ['a write', () => makeClerk('write')],
  ['`once`', () => makeClerk('read', ({ once }) => once('pay', () => look('tool')))],
  [
    'the rest of a write after its `once`',
    () => makeClerk('write', ({ once }) => once('pay', () => 1).then(() => look('tool'))),
  ],
])('an attempt has no note during %s', async (_name, make) => {
  await runAttempt(make());
  expect(seen).toEqual(['model: 1 noted', 'tool: 0 noted', 'model: 1 noted']);
});

test.each([
  ['a write', () => makeClerk('write', timeOut)],
  ['`once`', () => makeClerk('read', ({ once }) => once('pay', timeOut).catch(() => 'unknown'))],
])('the note does not return after an error of %s', async (_name, make) => {
  await runAttempt(make());
  expect(seen).toEqual(['model: 1 noted', 'model: 0 noted']);
});

test('a write does not begin if the note cannot be removed', async () => {
  await expect(runAttempt(makeClerk('write'), { addNote: () => timeOut })).rejects.toThrow('timed out');
  expect(seen).toEqual(['model: 0 noted']);
});

test.each([
  ['a write', () => makeClerk('write')],
  ['`once`', () => makeClerk('read', ({ once }) => once('pay', () => look('tool')))],
])('%s waits for a slow removal of the note', async (_name, make) => {
  const addNote = () => {
    noted += 1;
    return () => delay(100).then(() => void (noted -= 1));
  };
  await runAttempt(make(), { addNote });
  expect(seen).toEqual(['model: 1 noted', 'tool: 0 noted', 'model: 1 noted']);
  await until(() => noted === 0);
});

const WRITERS = [
  ['a write', () => makeClerk('write')],
  [
    'a `once` whose tool catches errors',
    () => makeClerk('read', ({ once }) => once('pay', () => look('tool')).catch(() => 'Payment failed')),
  ],
] as const;

test.each(WRITERS)('%s waits for a store that is down during the removal', async (_name, make) => {
  let failures = 2;
  const addNote = () => {
    noted += 1;
    return () => {
      failures -= 1;
      if (failures >= 0) throw new CadreError('ArtifactsUnavailable', 'The database is starting up');
      noted -= 1;
    };
  };
  await runAttempt(make(), { addNote });
  expect(seen).toEqual(['model: 1 noted', 'tool: 0 noted', 'model: 1 noted']);
});

test.each(WRITERS)(
  '%s runs in the next attempt if another worker has taken the note',
  async (_name, make) => {
    const booker = make();
    const refuse = () => Promise.reject(new NoteTaken());
    await expect(runAttempt(booker, { addNote: () => refuse })).rejects.toMatchObject({ type: 'HandedBack' });
    expect(seen).toEqual(['model: 0 noted']);
    await runAttempt(booker, store, { attempt: 2 });
    expect(seen).toEqual(['model: 0 noted', 'tool: 0 noted', 'model: 0 noted']);
  },
);

test('a hook waits for a slow removal of the note', async () => {
  noted = 1;
  const hooked = new ToolLoopAgent({ model: makeModel(), onFinish: () => undefined });
  const remove = () => delay(500).then(() => void (noted = 0));
  await runAttempt(modelAgent({ ...NAMED, agent: hooked }), { addNote: () => remove });
  expect(seen).toEqual(['model: 0 noted']);
});

const hosted = (id: `${string}.${string}`): ToolSet => ({
  hosted: { type: 'provider', id, args: {}, isProviderExecuted: true, inputSchema: z.object({}) },
});
class Subclass extends ToolLoopAgent {}

test.each([
  ['a hosted search', 1, () => new ToolLoopAgent({ model: makeModel(), tools: hosted('openai.web_search') })],
  ['a hosted write', 0, () => new ToolLoopAgent({ model: makeModel(), tools: hosted('openai.mcp') })],
  ['a hook', 0, () => new ToolLoopAgent({ model: makeModel(), onFinish: () => undefined })],
  ['a subclass', 0, () => new Subclass({ model: makeModel() })],
])('a ToolLoopAgent with %s has %i notes', async (_name, count, make) => {
  await runAttempt(modelAgent({ ...NAMED, agent: make() }));
  expect(seen).toEqual([`model: ${count} noted`]);
});

const clerk = makeClerk('read');

test.each<[string, Partial<Parameters<typeof openAttemptNote>[1]>]>([
  ['a code agent', { agent: agent('coder', async () => 1) }],
  ['code around a model agent', { agent: { ...clerk, act: async () => 1 } }],
  [
    'an agent with a workspace',
    { agent: modelAgent({ ...NAMED, model: makeModel(), instructions: 'Code', workspace: {} }) },
  ],
  ['a compensation', { envelope: { kind: 'undo' } }],
  ['a voter', { start: { attemptsAllowed: 4, ballot: {} } }],
  ['a last attempt', { start: { attemptsAllowed: 1 } }],
  ['a retry', { start: { attemptsAllowed: 3, handedBack: { attemptsUsed: 1 } } }],
  ['an attempt without a known limit', { start: {} }],
])('%s keeps its timeout', (_name, change) => {
  const scope = { address: ADDRESS, attempt: 1 };
  const work = { agent: clerk, envelope: ENVELOPE, start: REQUEST };
  expect(openAttemptNote(scope, work, store)).toBeDefined();
  expect(openAttemptNote(scope, { ...work, ...change }, store)).toBeUndefined();
});

test('a local activity has no note', async () => {
  await runAttempt(makeClerk('read'), store, { isLocal: true });
  expect(seen).toEqual(['model: 0 noted', 'tool: 0 noted', 'model: 0 noted']);
});

test('a row does not note the activity in which it runs', async () => {
  const info = { id: 'a', agent: 'clerk', task: 'row', timeout: 60_000, onHeartbeat: () => undefined };
  const work = { agent: clerk, envelope: ENVELOPE, start: REQUEST };
  await makeEnvironment().run(() =>
    new Work(Context.current(), false).run(info, async (scope) => openAttemptNote(scope, work, store)),
  );
  expect(noted).toBe(0);
});
