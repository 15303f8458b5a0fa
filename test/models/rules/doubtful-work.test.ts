// Work that the records cannot judge: the controls of the recovery check, and the decision of a person.
import { z } from 'zod';
import { type AnyAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { failureInfo } from '../../../src/core/errors/failure-info';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import { type CallTaskOptions, type Script, ScriptedModel, callAgent, callTask } from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { RemoteBrowser } from '../mcp/remote-browser';

const standing = new Map<string, string>();
let provider: ScriptedModel;

beforeEach(() => standing.clear());
afterEach(() => provider.close());

const input = z.object({ item: z.string() });
const tools = {
  book: {
    description: 'Books',
    input,
    trusted: true,
    run({ item }: { item: string }, { idempotencyKey }: { idempotencyKey: string }): string {
      if (item === 'full') throw new Error('Sold out');
      standing.set(idempotencyKey, item);
      return 'Confirmed';
    },
    compensate: ({ action }: { action: string }) => void standing.delete(action),
  },
  look: { description: 'Looks', input, effect: 'read' as const, trusted: true, run: () => 'Booked' },
  browse: { description: 'Browses', input, effect: 'read' as const, run: () => 'Booked' },
};
const settings = { description: 'Books', instructions: 'Book.', model: 'openai/gpt-6-luna', tools };
const lead = modelAgent({ ...settings, name: 'lead' });
const RECOVERED = ['book:full', 'book:room'];

/** `book:room` is a call. Any other move is an answer. */
async function start(moves: string[], checks: { recovery?: Script; controls?: Script } = {}): Promise<void> {
  provider = await ScriptedModel.start(({ turn }) => {
    const [name = 'Done.', item] = moves[turn - 1]?.split(':') ?? [];
    return item === undefined ? name : { kind: 'answer', toolCalls: [{ name, input: { item } }] };
  }, checks);
  Object.assign(process.env, { OPENAI_BASE_URL: provider.url, OPENAI_API_KEY: 'any' });
}

function runTask(answers: CallTaskOptions['answers'], agents: AnyAgent[] = [lead]): Promise<unknown> {
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    run: (_, { call }) => call(agents[0] ?? lead, 'Book a room'),
  });
  const config = defineTeam({ agents, tasks: [task] });
  return callTask('work', null, { config, full: true, ...(answers && { answers }) });
}

const [yes, no] = [() => 'yes', () => 'no'];

test.each([
  { name: 'an earned yes', checks: {}, ending: 'completed', controls: 3 },
  { name: 'an earned no', checks: { recovery: no }, ending: 'WorkIncomplete', controls: 3 },
  { name: 'a model that always says yes', checks: { controls: yes }, ending: 'QuestionAsked', controls: 1 },
  {
    name: 'a model that always says no',
    checks: { recovery: no, controls: no },
    ending: 'QuestionAsked',
    controls: 1,
  },
  {
    name: 'a mistake in the last control',
    checks: { controls: () => (provider.controlCalls.length === 3 ? 'yes' : 'no') },
    ending: 'QuestionAsked',
    controls: 3,
  },
  { name: 'a yes after a trusted read', moves: ['book:full', 'look:a'], ending: 'completed', controls: 3 },
  {
    name: 'a yes after an untrusted read',
    moves: ['book:full', 'browse:a'],
    ending: 'QuestionAsked',
    controls: 0,
  },
  {
    name: 'a no after an untrusted read',
    moves: ['book:full', 'browse:a'],
    checks: { recovery: no },
    ending: 'WorkIncomplete',
    controls: 3,
  },
])('$name ends the attempt with $ending', async ({ moves = RECOVERED, checks, ending, controls }) => {
  await start(moves, checks);
  const { compensate: _compensate, ...book } = tools.book;
  const agent = modelAgent({ ...settings, name: 'lead', tools: { ...tools, book } });
  const artifacts = new MemoryArtifacts();
  // The second attempt finds the verdict and the controls in their records.
  for (const attempt of [1, 2]) {
    const ended = await callAgent(agent, 'Book a room', { artifacts, attempt }).then(
      () => 'completed',
      (error: unknown) => failureInfo(error).type,
    );
    expect([ended, provider.recoveryChecks.length, provider.controlCalls.length]).toEqual([
      ending,
      1,
      controls,
    ]);
  }
});

test('the question shows the open calls, the later calls and the answer', async () => {
  await start(['book:full', 'browse:a']);
  const { compensate: _compensate, ...book } = tools.book;
  const agent = modelAgent({ ...settings, name: 'lead', tools: { ...tools, book } });
  const error = await callAgent(agent, 'Book a room').catch((thrown: unknown) => thrown);
  const shown = JSON.stringify((error as { details: unknown }).details).replaceAll('\\', '');
  expect(shown).toContain('"open":[{"tool":"book","input":"{"item":"full"}","result":"Sold out"}]');
  expect(shown).toContain(
    '"later":[{"tool":"browse","input":"{"item":"a"}","result":"Booked"}],"answer":"Done."',
  );
});

test('nothing is undone while the question is open', async () => {
  await start(RECOVERED, { controls: yes });
  const error = await runTask(undefined).catch((thrown: unknown) => thrown);
  expect(String(error)).toContain('Is the work of lead complete? Calls of book did not complete.');
  expect([...standing.values()]).toEqual(['room']);
});

test('the answer keep completes the task', async () => {
  await start(RECOVERED, { controls: yes });
  expect(await runTask({ 'unfinished-work': 'keep' })).toBe('Done.');
  expect([...standing.values()]).toEqual(['room']);
});

test('the answer undo fails the task, and no other agent takes over', async () => {
  await start(RECOVERED, { controls: yes });
  const agents = [lead, modelAgent({ ...settings, name: 'spare' })];
  await expect(
    runTask({ 'unfinished-work': { answer: 'undo', note: 'Wrong room' } }, agents),
  ).rejects.toThrow('A person chose to undo the work, because calls of book did not complete: Wrong room');
  expect([standing.size, provider.calls.length]).toEqual([0, 3]);
});

test('the answer continue gives the model the note and new steps, and a later doubt asks again', async () => {
  await start([...RECOVERED, 'Done.', 'book:suite', 'Now done.'], { controls: yes });
  const answers = {
    'unfinished-work': { answer: 'continue', note: 'Add a suite' },
    'unfinished-work-2': 'keep',
  };
  expect(await runTask(answers, [modelAgent({ ...settings, name: 'lead', maxSteps: 4 })])).toBe('Now done.');
  expect(provider.calls[3]?.request.messages.at(-1)?.text).toMatch(/book \{"item":"full"\}.*Add a suite/);
  expect([...standing.values()]).toEqual(['room', 'suite']);
});

describe('an MCP write without a reply', () => {
  const remote = new RemoteBrowser();
  beforeAll(() => remote.start());
  afterAll(async () => {
    await closeMcpServers();
    await remote.close();
  });

  test.each([
    { status: 504, ending: 'QuestionAsked', text: 'A write got no answer, so it may have happened.' },
    { status: 429, ending: 'WorkIncomplete', text: 'A call of shop_buy did not complete' },
  ])('ends the attempt with $ending after a $status', async ({ status, ending, text }) => {
    await start(['shop_buy:a']);
    remote.troubles.push((response) => response.writeHead(status).end());
    const agent = modelAgent({
      ...settings,
      name: 'lead',
      mcp: { shop: { url: remote.url, tools: { buy: {} } } },
    });
    const error = await callAgent(agent, 'Buy').catch((thrown: unknown) => thrown);
    expect(failureInfo(error)).toMatchObject({ type: ending, message: expect.stringContaining(text) });
  });
});

test('a delegate reports its doubt, and does not ask', async () => {
  await start([], { controls: yes });
  provider.becomes(({ system, turn }) => {
    const isBoss = system.startsWith('Delegate.');
    const item = (isBoss ? ['a'] : ['full', 'room'])[turn - 1];
    const name = isBoss ? 'clerk' : 'book';
    return item === undefined ? 'Done.' : { kind: 'answer', toolCalls: [{ name, input: { item } }] };
  });
  const agents = [{ agent: modelAgent({ ...settings, name: 'clerk', input }), onFailure: 'return' as const }];
  const boss = modelAgent({ ...settings, name: 'boss', instructions: 'Delegate.', tools: {}, agents });
  expect(await runTask(undefined, [boss])).toBe('Done.');
  expect(provider.calls.at(-1)?.request.messages.at(-1)?.text).toContain('did not succeed');
});
