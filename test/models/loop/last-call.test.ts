// The limits that end a model's loop, with the default `maxSteps`.
import { z } from 'zod';
import { type AnyAgent, defineAgent, defineTask, defineTeam, modelAgent, waitTask } from '../../../src';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { callTask } from '../../../src/testing/call-task';
import type { ScriptedReply } from '../../../src/testing/scripted-model';
import { acceptCutOff } from '../../support/accept-cut-off';
import { modelOfFile } from '../scripted';
import { calling, inOrder, resultsIn } from './attempts';

const model = modelOfFile();
const input = z.object({ order: z.number() });
const tool = { description: 'A tool', input, trusted: true, run: () => 'running' };
const tools = {
  look: { ...tool, effect: 'read' },
  pay: tool,
} as const;

const wait = waitTask({ max: '1 hour' });
const nap = defineTask({
  name: 'nap',
  description: 'Sleeps',
  input: z.object({}),
  run: (_input, { sleep }) => sleep('1 minute').then(() => 'Awake'),
});

function makeClerk(options: object = {}): AnyAgent {
  const common = { name: 'clerk', description: 'Works', model: 'openai/gpt-6-luna', instructions: 'Work.' };
  return modelAgent({ ...common, tools, check: acceptCutOff, ...options });
}

/** The model gives `reply` for as long as it has tools. Returns the number of its calls, and the last instructions. */
async function runLoop(
  clerk: AnyAgent,
  reply: (turn: number) => ScriptedReply,
): Promise<{ readonly calls: number; readonly system: string | undefined }> {
  model.calls.length = 0;
  model.becomes((request) => (request.tools.length === 0 ? 'I had to stop.' : reply(request.turn)));
  await runClerk(clerk);
  return { calls: model.calls.length, system: model.calls.at(-1)?.request.system };
}

async function runClerk(
  clerk: AnyAgent,
  onEvent: (event: TaskEvent) => void = () => undefined,
): Promise<void> {
  const work = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    run: (_input, { call }) => call(clerk, 'Go.'),
  });
  await callTask('work', null, {
    config: defineTeam({ agents: [clerk], tasks: [work, wait, nap] }),
    onEvent,
  });
}

test('a step makes 100 model calls by default', async () => {
  expect(await runLoop(makeClerk(), (order) => calling('look', { order }))).toEqual({
    calls: 100,
    system: expect.stringContaining('`maxSteps`'),
  });
});

describe('the loop ends after five answers without a call that ran', () => {
  const payEach = (turn: number) => calling('pay', { order: turn });
  const payAll: ScriptedReply = {
    kind: 'answer',
    toolCalls: [1, 2].map((order) => ({ name: 'pay', input: { order } })),
  };

  test.each([
    ['calls beyond `max`', { calls: { pay: { max: 1 } } }, payEach, 7],
    ['invalid inputs', {}, (turn: number) => calling('look', { order: `${turn}` }), 6],
    ['unknown tools', { tools: { look: tools.look } }, (turn: number) => calling(`find${turn}`, {}), 6],
    [
      'a reused call among refused ones',
      {},
      (turn: number) => [payAll, calling('pay', { order: 2 })][turn - 1] ?? calling('look', { turn }),
      7,
    ],
  ])('%s', async (_title, options, reply, calls) => {
    const tolerant = { tools: { ...tools, pay: { ...tool, onFailure: 'return' } }, ...options };
    expect(await runLoop(makeClerk(tolerant), reply)).toEqual({
      calls,
      system: expect.stringContaining('was refused or repeated'),
    });
  });

  test('a call that runs starts the count again', async () => {
    const reply = (turn: number) => calling('look', { order: turn % 5 === 0 ? turn : `${turn}` });
    expect(await runLoop(makeClerk({ maxSteps: 12 }), reply)).toMatchObject({ calls: 12 });
  });

  test('errors of the tool itself do not count', async () => {
    const look = { ...tools.look, run: () => Promise.reject(new Error('Not found')) };
    const clerk = makeClerk({ maxSteps: 8, tools: { look } });
    expect(await runLoop(clerk, (order) => calling('look', { order }))).toMatchObject({ calls: 8 });
  });
});

describe('equal answers', () => {
  const poll = { ...tools.look, repeatable: true };
  const options = {
    maxSteps: 8,
    agents: [wait],
    tools: { ...tools, poll, ping: { ...tool, repeatable: true } },
  };
  const inputs = { order: 1, seconds: 60 };

  test.each([
    [['poll'], 8],
    [['wait'], 8],
    [['wait', 'look'], 8],
    [['look'], 6],
    [['ping'], 6],
    [['ping', 'wait'], 6],
  ])('with the calls %j end after %d model calls', async (names, calls) => {
    const toolCalls = names.map((name) => ({ name, input: inputs }));
    expect(await runLoop(makeClerk(options), () => ({ kind: 'answer', toolCalls }))).toMatchObject({ calls });
  });
});

// A question would fail these tests, because they give no answers.
describe('a task that sleeps', () => {
  const readResults = (): string[] => resultsIn(model.calls.at(-1)?.request);

  test('runs at each call, and a later write asks no person', async () => {
    const call = calling('nap', {});
    model.becomes(inOrder(call, call, call, calling('pay', { order: 1 }), 'Done.'));
    await runClerk(makeClerk({ agents: [nap] }));
    expect(readResults()).toEqual(['Awake', 'Awake', 'Awake', 'running']);
  });

  test('from `waitTask` runs after untrusted text, up to its `max`', async () => {
    const waits = [3600, 3600, 3601].map((seconds) => calling('wait', { seconds }));
    model.becomes(inOrder(calling('look', { order: 1 }), ...waits, 'Done.'));
    await runClerk(makeClerk({ agents: [wait], tools: { look: { ...tools.look, trusted: false } } }));
    expect(readResults().slice(1)).toEqual([
      'Waited 3600 s.',
      'Waited 3600 s.',
      expect.stringMatching(/invalid/i),
    ]);
  });

  test('from `waitTask` ends before the later calls of its answer begin', async () => {
    const remind = defineAgent({
      name: 'remind',
      description: 'Reminds',
      input,
      output: z.null(),
      act: () => null,
    });
    const toolCalls = [
      { name: 'wait', input: { seconds: 3600 } },
      { name: 'remind', input: { order: 1 } },
    ];
    model.becomes(inOrder({ kind: 'answer', toolCalls }, 'Done.'));
    const events: string[] = [];
    await runClerk(makeClerk({ agents: [wait, remind] }), (event) => {
      if (event.type === 'stepCompleted') events.push(JSON.stringify(event.output));
    });
    const [waited, reminded] = ['Waited', 'null'].map((text) =>
      events.findLastIndex((one) => one.includes(text)),
    );
    expect([waited, reminded]).toEqual([1, 2]);
  });

  test.each([0, '11 years', 'soon', undefined])('`waitTask` refuses the `max` %s', (max) => {
    expect(() => waitTask({ max } as never)).toThrow('Expected `max` of waitTask to be 1 second to 10 years');
  });
});
