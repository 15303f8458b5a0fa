// The hooks of a ToolLoopAgent see one conversation, over all attempts.
import { ToolLoopAgent, stepCountIs, tool } from 'ai';
import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import { DOWN, attemptsOfEachTest, calling, inOrder, resultsIn } from './attempts';

const step = attemptsOfEachTest();
const double = tool({ inputSchema: z.object({ n: z.number() }), execute: ({ n }) => ({ twice: 2 * n }) });
const wrapped = (settings: object) =>
  modelAgent({
    name: 'doubler',
    description: 'Doubles',
    agent: new ToolLoopAgent({ model: 'openai/gpt-6-luna', tools: { double }, ...settings }),
    rights: { double: { effect: 'read' } },
  });
const call = (n: number) => calling('double', { n }, { usage: { inputTokens: 10, outputTokens: n } });
const interrupted = (agent: ReturnType<typeof wrapped>) =>
  expect(step.run(agent, inOrder(call(1), call(2), DOWN))).rejects.toThrow('503');

test('`prepareStep` and `onStepFinish` get the earlier steps and the right number', async () => {
  const seen: unknown[] = [];
  const hooks: ConstructorParameters<typeof ToolLoopAgent<never, { double: typeof double }>>[0] = {
    model: 'openai/gpt-6-luna',
    prepareStep: ({ stepNumber, steps }) =>
      void seen.push([
        stepNumber,
        steps.map((one) => [
          one.stepNumber,
          one.toolCalls[0]?.input,
          one.toolResults[0]?.output,
          one.usage.totalTokens,
        ]),
      ]),
    onStepFinish: ({ stepNumber, toolCalls }) =>
      void seen.push(`finished ${stepNumber} with ${toolCalls.length}`),
  };
  await interrupted(wrapped(hooks));
  const before = seen.splice(0).at(-1);
  await step.run(wrapped(hooks), inOrder(call(3)));
  expect(before).toEqual([
    2,
    [
      [0, { n: 1 }, { twice: 2 }, 11],
      [1, { n: 2 }, { twice: 4 }, 12],
    ],
  ]);
  expect(seen).toEqual([before, 'finished 2 with 1', [3, expect.any(Array)], 'finished 3 with 0']);
});

test('`onFinish` gets the steps, messages and usage of all attempts', async () => {
  const onFinish = jest.fn();
  await interrupted(wrapped({ onFinish }));
  await step.run(
    wrapped({ onFinish }),
    inOrder({ kind: 'answer', text: 'done', usage: { inputTokens: 10, outputTokens: 3 } }),
  );
  const [[{ steps, totalUsage, responseMessages, stepNumber, text }]] = onFinish.mock.calls;
  expect([steps.length, totalUsage.totalTokens, responseMessages.length, stepNumber, text]).toEqual([
    3,
    36,
    5,
    2,
    'done',
  ]);
});

test('`stopWhen` counts the steps of earlier attempts', async () => {
  const agent = wrapped({ stopWhen: stepCountIs(3) });
  await interrupted(agent);
  await expect(step.run(agent, () => call(9))).rejects.toThrow('ended with tool calls');
  expect(step.requests).toHaveLength(1);
});

test('`prepareCall` gets the first prompt in each attempt', async () => {
  const agent = wrapped({
    prepareCall: (options: { prompt: string }) => ({ ...options, prompt: `Quick! ${options.prompt}` }),
  });
  await interrupted(agent);
  await step.run(agent, inOrder());
  expect(step.requests[0]?.messages[0]?.text).toMatch(/^Quick! Goal/);
  expect(resultsIn(step.requests[0])).toHaveLength(2);
});

test('a tool of the AI SDK works in `tools`, with rights and its own approval', async () => {
  const agent = modelAgent({
    name: 'doubler',
    description: 'Doubles',
    model: 'openai/gpt-6-luna',
    instructions: 'Double.',
    tools: { double: { ...double, needsApproval: true, trusted: true } },
  });
  await expect(step.run(agent, inOrder(call(2)))).rejects.toMatchObject({ type: 'QuestionAsked' });
  await step.run(agent, inOrder(), { answers: { '1.approval': 'yes' } });
  expect(resultsIn(step.requests[0])).toEqual(['{"twice":4}']);
});
