// Each shape of a tool call's record, against each reader that must know whether a write has happened.
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { type ToolContext, defineTask, defineTeam, modelAgent } from '../../../src';
import { readReplacedWrites } from '../../../src/activities/attempt/replaced-work';
import { FunctionCache } from '../../../src/activities/run/function-cache';
import { idempotencyKey } from '../../../src/core/attempt/envelope';
import { listWorkOfTask } from '../../../src/core/delegation/task-work';
import type { TaskState } from '../../../src/core/event-log/state';
import { describeEffects } from '../../../src/features/thread/client/turn-effects';
import { readTaskEffects } from '../../../src/features/undo/client/effects/task-effects';
import { previewState } from '../../../src/features/undo/client/task-undo';
import { listMadeCalls } from '../../../src/models/tools/forked-writes';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { type CallEntry, CallJournal } from '../../../src/storage/calls/call-journal';
import { readAccount } from '../../../src/storage/calls/read-account';
import { readOutcome, readWrites } from '../../../src/storage/calls/read-writes';
import { TEST_ROOT, callAgent, storesOf } from '../../../src/testing/call-agent';
import { executeRun } from '../../../src/testing/local-task/execute-run';
import { LocalTask } from '../../../src/testing/local-task/local-task';
import { modelOfFile } from '../../models/scripted';
import { TemporaryFolder } from '../../support/temporary-folder';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const input = z.object({});
const CLERK = { name: 'clerk', description: 'Pays', model: 'openai/gpt-6-luna', instructions: 'Pay.' };

/** A task in which the model agent `clerk` has completed. Each test writes the journal of that step. */
let state: TaskState;
beforeAll(async () => {
  model.becomes(() => 'done');
  const clerk = modelAgent(CLERK);
  const job = defineTask({
    name: 'job',
    description: 'Pays',
    input,
    run: (_, { call }) => call(clerk, 'Pay'),
  });
  const stores = storesOf({});
  const config = defineTeam({ cadre: 'shop', agents: [clerk], tasks: [job] });
  const task = await LocalTask.prepare('test', 'job', {}, stores.artifacts, { config });
  const log = task.newRecord();
  const worker = { ...stores, full: true, accounts: undefined, recordOfRow: () => log };
  await executeRun(task.newRun(log, { ...worker, functions: new FunctionCache() }), log.state, true);
  // In a turn, no other step has called the agent that answers.
  const { plan } = log.state;
  const steps = (plan?.steps ?? []).flatMap(({ call, ...step }) => (call ? [step] : []));
  state = { ...log.state, plan: { ...plan, steps } };
});

interface Shape {
  readonly result?: unknown;
  readonly asks?: 'always';
  readonly marks?: readonly ('unpaid' | 'neverBegun' | 'thrown')[];
}

/** Returns the answer of each reader for one call of the tool `wire`. */
async function readAll(shape: Shape): Promise<Record<string, unknown>> {
  const store = new FileArtifactStore(folder.path);
  const sources = listWorkOfTask(state);
  const step = { step: 'clerk', agent: 'clerk', action: sources[0]?.action ?? '' };
  const use = { id: 'wire-1', asker: 'wire-1', first: 1, exclusive: true, asks: shape.asks };
  const entry = { call: '000000-a', kind: 'tool', name: 'wire', try: 1, by: 'a', use } as CallEntry;
  const journal = new CallJournal(store, step.action, step.agent);
  await journal.begin(entry);
  if ('result' in shape) await journal.record(entry.call, { result: shape.result, try: 1 });
  for (const mark of shape.marks ?? [])
    await (mark === 'thrown'
      ? journal.markThrown(entry)
      : journal.markUnpaid(entry, mark === 'neverBegun' ? mark : undefined));

  const account = await readAccount(
    sources.map((source) => ({ ...source, stopped: true })),
    store,
  );
  const replaced = await readReplacedWrites(store, [step]);
  const rows = await readTaskEffects({ state, times: new Map(), startedAt: 0, calls: store }, store);
  return {
    outcome: (await readOutcome(journal, entry)).kind,
    account: Object.entries(account).find(([, names]) => names.length > 0)?.[0],
    remains: replaced.remaining[0]?.work,
    replacement: replaced.completed.size > 0 ? 'reuses' : replaced.callers.has('wire') ? 'asks' : 'runs',
    forkAsks: (await listMadeCalls(store, [step])).some(({ name }) => name === 'wire'),
    undoLists: (await previewState(state, store)).stays.some(({ name }) => name === 'wire'),
    undoRow: rows.flatMap(([, effects]) => effects)[0]?.fate,
    turnNote: (await describeEffects(state, [], store)).standing[0],
  };
}

const refusedBy = (rationale: string) => ({ decisions: [{ type: 'toolRefused', rationale }] });
const BY_PERSON = 'A person refused this call of the tool wire';
const BY_RULE = 'A rule of the agent refused this call of the tool wire: too much';
const BY_TIME = 'This call of the tool wire was refused, because no person approved it within 24 hours';

const NO_EFFECT = { forkAsks: false, undoLists: false, replacement: 'asks' };
const NOT_RUN = { ...NO_EFFECT, outcome: 'notRun' };
const REFUSED = { ...NO_EFFECT, outcome: 'refused' };
const DENIED = { ...NO_EFFECT, outcome: 'denied' };
const UNCERTAIN = { account: 'unknown', remains: 'started', replacement: 'asks' };
const LISTED = { forkAsks: true, undoLists: true };
const COMPLETED = { ...LISTED, outcome: 'completed', undoRow: 'noCompensate', turnNote: 'wire' };
const RETURNED = { ...COMPLETED, account: 'stays', remains: 'completed', replacement: 'reuses' };
const THREW = {
  ...UNCERTAIN,
  ...LISTED,
  outcome: 'failed',
  undoRow: 'threw',
  turnNote: 'wire failed, and may have had an effect',
};
const INTERRUPTED = {
  ...UNCERTAIN,
  ...LISTED,
  outcome: 'interrupted',
  undoRow: 'interrupted',
  turnNote: 'wire was stopped, and may have run',
};

test.each<[string, Shape, object]>([
  ['returned', { result: { output: 'paid' } }, RETURNED],
  ['returned nothing', { result: { output: null } }, RETURNED],
  ['was recorded by code', { result: { receipt: 7 } }, { ...COMPLETED, ...UNCERTAIN, outcome: 'returned' }],
  ['threw', { result: { error: 'timeout' } }, THREW],
  [
    'got no answer',
    { result: { error: 'timeout', isUnanswered: true } },
    { ...THREW, outcome: 'unanswered' },
  ],
  ['threw the words of a refusal', { result: { error: BY_PERSON } }, THREW],
  ['failed its attempt', { marks: ['thrown', 'unpaid'] }, THREW],
  ['failed its attempt after an approval', { asks: 'always', marks: ['thrown', 'unpaid'] }, THREW],
  ['lost its worker', {}, INTERRUPTED],
  ['lost its worker after an approval', { asks: 'always' }, INTERRUPTED],
  [
    'stopped at its own question',
    { marks: ['unpaid'] },
    { ...NO_EFFECT, ...UNCERTAIN, outcome: 'interrupted' },
  ],
  ['waits for its approval', { asks: 'always', marks: ['unpaid'] }, NOT_RUN],
  ['never began', { marks: ['neverBegun'] }, { ...NOT_RUN, replacement: 'runs' }],
  ['runs as a step', { result: { step: true } }, { ...NOT_RUN, replacement: 'runs' }],
  ['met a limit of its task', { result: { limit: 'size' } }, NOT_RUN],
  [
    'got an earlier result',
    { result: { output: 'paid', reused: true } },
    { ...NO_EFFECT, outcome: 'reused', forkAsks: true },
  ],
  ['a person refused', { result: { refusal: BY_PERSON, ...refusedBy(BY_PERSON) } }, DENIED],
  [
    'a person refused, recorded as an error',
    { result: { error: BY_PERSON, ...refusedBy(BY_PERSON) } },
    DENIED,
  ],
  ['a rule refused', { result: { refusal: BY_RULE, ...refusedBy(BY_RULE) } }, REFUSED],
  [
    'no person approved in time',
    { result: { refusal: BY_TIME, ...refusedBy(BY_TIME) } },
    { ...NO_EFFECT, outcome: 'expired' },
  ],
])('all readers agree on a call that %s', async (_title, shape, expected) => {
  expect(await readAll(shape)).toEqual(expected);
});

test.each([
  ['an ordinary error', () => Promise.reject(new Error('timeout')), 'failed'],
  [
    'an error that fails its step',
    () => Promise.reject(ApplicationFailure.nonRetryable('timeout')),
    'failed',
  ],
  [
    'a question',
    (_: unknown, { ask }: ToolContext) => ask({ name: 'sure', question: 'Sure?' }),
    'interrupted',
  ],
])('a write tool that ends with %s is recorded so', async (_title, run, kind) => {
  model.becomes(({ turn }) =>
    turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'wire', input: {} }] } : 'done',
  );
  const artifacts = new FileArtifactStore(folder.path);
  const clerk = modelAgent({ ...CLERK, tools: { wire: { description: 'Pays', input, run } } });
  await callAgent(clerk, 'Pay', { artifacts }).catch(() => undefined);

  const action = idempotencyKey({ root: TEST_ROOT, step: 'step', kind: 'act' });
  const writes = await readWrites(new CallJournal(artifacts, action, 'clerk'), 'clerk');
  expect(writes.map(({ outcome }) => outcome.kind)).toEqual([kind]);
});

test('a write counts as an effect after a stop has withdrawn the question of its step', async () => {
  await readAll({ result: { output: 'paid' } });
  const stopped: TaskState = {
    ...state,
    phase: { kind: 'cancelled' },
    steps: { ...state.steps, clerk: { kind: 'waiting' } },
    attempted: { clerk: true },
  };
  const { standing } = await describeEffects(stopped, [], new FileArtifactStore(folder.path));
  expect(standing).toEqual(['wire']);
});
