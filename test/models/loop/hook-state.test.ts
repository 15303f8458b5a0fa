// The state of a ToolLoopAgent's hooks in situations that the AI SDK alone does not have.
// oxlint-disable typescript/no-explicit-any -- `loadSdk` has no types.
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import { modelAgent } from '../../../src/models/model-agent';
import { callTask } from '../../../src/testing/call-task';
import { type Script, ScriptedModel, type ScriptedRequest } from '../../../src/testing/scripted-model';
import { loadSdk } from '../../support/sdk-versions';
import { DOWN, attemptsOfEachTest, calling, inOrder, resultsIn } from './attempts';

const step = attemptsOfEachTest();
const MODEL = 'openai/gpt-6-luna';
const inputSchema = z.object({ n: z.number().optional() });
const page = { inputSchema, execute: ({ n }: any) => `page ${n} `.padEnd(2000, '.') };

function desk(settings: any, more: object = {}) {
  const agent = new (loadSdk(7).ToolLoopAgent)({ model: MODEL, tools: { page }, ...settings });
  const rights = Object.fromEntries(
    Object.keys(agent.tools).map((name) => [name, { effect: 'read' } as const]),
  );
  return modelAgent({
    name: 'desk',
    description: 'Helps',
    prompt: () => 'Card 4111.',
    agent,
    rights,
    ...more,
  });
}

test('masked messages, instructions, contexts and found tools outlast summaries and retries', async () => {
  const refund = {
    description: 'Refunds',
    inputSchema,
    deferLoading: true,
    execute: (_: unknown, { context }: any) => context.account,
  };
  const agent = desk({
    tools: { page, refund, search: loadSdk(7).toolSearch() },
    prepareStep: ({ stepNumber, messages }: any) =>
      [
        { instructions: 'Strict.', messages: JSON.parse(JSON.stringify(messages).replace('4111', '****')) },
        { toolsContext: { refund: { account: `chosen after ${messages.at(-1).content[0].toolName}` } } },
      ][stepNumber],
  });
  const pages = Array.from({ length: 12 }, (_, n) => calling('page', { n }));
  const next = inOrder(calling('search', { query: 'refund' }), ...pages, DOWN, calling('refund', {}));
  const requests: ScriptedRequest[] = [];
  const script: Script = (request) => {
    requests.push(request);
    if (request.system.startsWith('Summarise')) return 'I have read pages.';
    return request.bytes > 12_000
      ? { kind: 'error', status: 400, message: 'prompt is too long' }
      : next(request);
  };
  await expect(step.run(agent, script)).rejects.toThrow('503');
  const failed = requests.at(-1);
  await step.run(agent, script);
  expect(step.requests[0]?.body).toEqual(failed?.body);
  expect(requests.filter(({ system }) => system.startsWith('Summarise')).length).toBeGreaterThan(1);
  expect(JSON.stringify(requests.map(({ body }) => body))).not.toContain('Card 4111');
  expect(failed?.system).toMatch(/^Strict\./);
  expect(JSON.stringify(failed?.messages).match(/Card \*{4}|I have read pages/g)).toEqual([
    'Card ****',
    'I have read pages',
  ]);
  expect(resultsIn(requests.at(-1)).at(-1)).toContain('chosen after search');
});

test("a hook's own model call is counted and paid once, although its prompt has changed", async () => {
  let time = 0;
  const agent = desk({
    prepareStep: async ({ model, stepNumber }: any) =>
      stepNumber > 0
        ? {}
        : { instructions: (await loadSdk(7).generateText({ model, prompt: `It is ${time++}.` })).text },
  });
  await expect(step.run(agent, inOrder('Private note.', calling('page', {}), DOWN))).rejects.toThrow('503');
  const { output, usage } = await step.run(agent, inOrder('The answer.'));
  expect([output, usage[0]?.calls, time]).toEqual(['The answer.', 3, 2]);
  expect(step.requests.map(({ system }) => system.split('\n')[0])).toEqual(['Private note.']);
});

test('a delegate and a handoff repeat no event, and `activeTools` does not hide them', async () => {
  const helper = (name: string) =>
    defineAgent({
      name,
      description: 'Knows',
      input: z.object({}),
      output: z.string(),
      trusted: true,
      act: () => name,
    });
  const events: string[] = [];
  const model = ScriptedModel.imitate(MODEL, ({ turn, tools }) => calling(tools[turn]?.name ?? '', {}));
  const settings = {
    model,
    activeTools: ['page'],
    onStepFinish: ({ stepNumber }: any) => events.push(`step ${stepNumber}`),
    onFinish: ({ steps }: any) => events.push(`end after ${steps.length}`),
  };
  const agent = desk(settings, { agents: [helper('expert')], handoffs: [helper('manager')] });
  const task = defineTask({
    name: 'help',
    description: 'Helps',
    input: z.null(),
    run: (_input, { call }) => call(agent, 'go'),
  });
  expect(await callTask('help', null, { config: defineTeam({ agents: [agent], tasks: [task] }) })).toBe(
    'manager',
  );
  expect(events).toEqual(['step 0', 'step 1', 'end after 2']);
});

test('hooks get the results of a tool that a deployment has removed', async () => {
  await expect(step.run(desk({}), inOrder(calling('page', { n: 1 }), DOWN))).rejects.toThrow('503');
  const prepareStep = ({ steps }: any) => ({ system: steps[0]?.toolResults[0].output.slice(0, 6) });
  await step.run(desk({ tools: {}, prepareStep }), inOrder());
  expect(step.requests[0]?.system).toMatch(/^page 1\n\n.*untrusted/s);
});

test("the agent's step count replaces the default limit, also after a retry", async () => {
  const agent = desk({ stopWhen: loadSdk(7).stepCountIs(24), toolChoice: 'required' });
  const reading: Script = ({ turn, tools }) =>
    tools.length === 0 ? `after ${turn}` : calling('page', { n: turn });
  await expect(step.run(agent, (request) => (request.turn === 21 ? DOWN : reading(request)))).rejects.toThrow(
    '503',
  );
  await step.run(agent, reading);
  expect(step.requests).toHaveLength(4);
});

test('the `output` that `prepareCall` returns is parsed and repaired', async () => {
  const output = loadSdk(7).Output.object({ schema: z.object({ n: z.number() }) });
  const agent = desk({ prepareCall: (call: object) => ({ ...call, output }) });
  expect((await step.run(agent, inOrder('{"n":"one"}', '{"n":1}'))).output).toEqual({ n: 1 });
});
