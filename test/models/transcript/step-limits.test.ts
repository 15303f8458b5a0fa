// A model agent at a limit of its task answers with what it has, and nothing is undone.
import { z } from 'zod';
import { type AnyAgent, defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import { modelAgent } from '../../../src/models/model-agent';
import { type CallTaskOptions, callTask } from '../../../src/testing/call-task';
import type { Script, ScriptedReply } from '../../../src/testing/scripted-model';
import { TestCadre } from '../../../src/testing/test-cadre';
import { longTest } from '../../support/long';
import { modelOfFile } from '../scripted';
import { calling, resultsIn } from './attempts';

const model = modelOfFile();
const MODEL_CALLS_MAXIMUM = 980;
const NO_ROOM = expect.stringContaining('did not run, because the task has no room for more steps');
let refunded: number[];
let undone: number;
beforeEach(() => {
  refunded = [];
  undone = 0;
  model.calls.length = 0;
});

const refund = {
  description: 'Refunds an order',
  input: z.object({ order: z.number() }),
  trusted: true,
  run: ({ order }: { order: number }) => (refunded.push(order), 'refunded'),
  compensate: () => void (undone += 1),
};
const echo = defineAgent({
  name: 'echo',
  description: 'Returns its order',
  input: refund.input,
  output: z.number(),
  trusted: true,
  act: ({ order }) => order,
});
const makeClerk = (more: object = {}): AnyAgent =>
  modelAgent({
    name: 'clerk',
    description: 'Refunds',
    model: 'openai/gpt-6-luna',
    instructions: 'Work.',
    maxSteps: 2000,
    tools: { refund },
    ...more,
  });
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const readResults = (): string[] => resultsIn(model.calls.at(-1)?.request);

/** Returns a script that calls a tool for as long as it has tools. */
function keepCalling(name: string, perAnswer: number): Script {
  return ({ tools, turn }): ScriptedReply => {
    const toolCalls = range(perAnswer).map((at) => ({ name, input: { order: (turn - 1) * perAnswer + at } }));
    return tools.length === 0 ? 'partly done' : { kind: 'answer', toolCalls };
  };
}

/** Returns a team whose task runs `agents` in parallel, with `room` steps left for them, and then makes one more call. */
function makeTeam(agents: AnyAgent[], room?: number, longCalls = 0) {
  const work = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    async run(_input, { call, sleep }) {
      const waits = room === undefined ? 0 : MODEL_CALLS_MAXIMUM - agents.length - room;
      await Promise.all(range(waits).map(() => sleep(1)));
      await Promise.all(
        range(longCalls).map((order) => call(echo, { order }, { instruction: '€'.repeat(2000) })),
      );
      const answers = await Promise.all(agents.map((agent) => call(agent, 'go')));
      await call(echo, { order: 0 });
      return answers;
    },
  });
  return defineTeam({ agents: [...new Set(agents), echo], tasks: [work] });
}

async function run(
  config: ReturnType<typeof makeTeam>,
  script: Script,
  options: CallTaskOptions = {},
): Promise<unknown> {
  model.becomes(script);
  const result: unknown = await callTask('work', null, { config, full: true, ...options });
  expect(undone).toBe(0);
  return result;
}

test('the calls of an answer run as far as they fit, and the last call survives a retry', async () => {
  const script = keepCalling('refund', 30);
  const failOnce: Script = (request) =>
    model.calls.length === 2 ? { kind: 'error', status: 500 } : script(request);
  expect(await run(makeTeam([makeClerk()], 2), failOnce)).toEqual(['partly done']);
  expect(refunded).toHaveLength(2);
  expect(readResults()).toEqual(['refunded', 'refunded', ...range(28).map(() => NO_ROOM)]);
  expect(model.calls.map(({ request }) => request.tools.length)).toEqual([1, 0, 0]);
});

test('a person is asked only about the calls that fit', async () => {
  const clerk = makeClerk({ tools: { refund: { ...refund, approval: true } } });
  // A third question would have no answer.
  const answers = { '1.approval': 'yes', '2.approval': 'yes' };
  await run(makeTeam([clerk], 2), keepCalling('refund', 3), { answers });
  expect(readResults()).toEqual(['refunded', 'refunded', NO_ROOM]);
});

test('parallel agents share the room', async () => {
  const clerk = makeClerk();
  expect(await run(makeTeam([clerk, clerk, clerk], 5), keepCalling('refund', 4))).toHaveLength(3);
  expect(refunded).toHaveLength(5);
});

test('a delegate finishes, and then its caller', async () => {
  const lead = makeClerk({
    name: 'lead',
    instructions: 'Lead.',
    tools: {},
    agents: [{ agent: makeClerk({ input: refund.input }), trusted: true }],
  });
  await run(makeTeam([lead], 3), (request) =>
    keepCalling(request.system.startsWith('Lead.') ? 'clerk' : 'refund', 1)(request),
  );
  expect(refunded).toEqual([0, 1]);
  expect(readResults()).toEqual([expect.stringContaining('partly done'), NO_ROOM]);
});

test('an agent answers itself if its handoff does not fit', async () => {
  const clerk = makeClerk({ tools: {}, handoffs: [makeClerk({ name: 'expert', input: refund.input })] });
  await run(makeTeam([clerk], 0), (request) => keepCalling(request.tools[0]?.name ?? '', 1)(request));
  expect(readResults()).toEqual([NO_ROOM]);
});

test('the bytes of the steps are a limit too', async () => {
  await run(makeTeam([makeClerk()], undefined, 102), keepCalling('refund', 10));
  expect(refunded.length).toBeGreaterThan(0);
  expect(readResults().at(-1)).toEqual(NO_ROOM);
});

test('the deepest delegate cannot add a step, and keeps its tools', async () => {
  const { input } = refund;
  const top = range(5).reduce(
    (agent, level) =>
      makeClerk({
        name: `level-${level}`,
        tools: {},
        agents: [{ agent, trusted: true }],
        ...(level < 4 && { input }),
      }),
    makeClerk({ input }),
  );
  await run(makeTeam([top]), ({ turn, tools }) =>
    turn === 1 ? calling(tools[0]?.name ?? '', { order: 1 }) : 'done',
  );
  const request = model.calls.find((call) => call.request.turn === 2)?.request;
  expect(resultsIn(request)).toEqual([expect.stringContaining('no more levels of delegation')]);
  expect(request?.tools).toHaveLength(1);
  expect(refunded).toEqual([]);
});

longTest(
  'an agent that fills a task by itself keeps all its work',
  async () => {
    await run(makeTeam([makeClerk()]), keepCalling('refund', 70));
    expect(refunded).toHaveLength(MODEL_CALLS_MAXIMUM - 1);
  },
  300_000,
);

longTest(
  'on a server, a task and the turn of a thread complete at the limit',
  async () => {
    const team = await TestCadre.create(makeTeam([makeClerk()], undefined, 102));
    try {
      model.becomes(keepCalling('refund', 1));
      const task = await team.client.start('work', null);
      expect(await task.result()).toEqual(['partly done']);
      expect(readResults().at(-1)).toEqual(NO_ROOM);

      model.becomes(keepCalling('refund', 140));
      const thread = team.client.thread('refunds', { agent: 'clerk' });
      await (await thread.send('Refund all orders.')).result();
      expect((await thread.messages()).at(-1)?.text).toBe('partly done');
      expect(readResults().at(-1)).toEqual(NO_ROOM);
      expect(undone).toBe(0);
    } finally {
      await team.close();
    }
  },
  300_000,
);
