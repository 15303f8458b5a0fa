// The next model of a list continues the conversation.
import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import { retiredModels } from '../../../src/models/retired-models';
import type { ScriptedReply } from '../../../src/testing/scripted-model';
import { DOWN, attemptsOfEachTest, calling, inOrder, resultsIn } from './attempts';

const step = attemptsOfEachTest();
const [CLAUDE, GPT] = ['anthropic/claude-haiku-5-5', 'openai/gpt-6-luna'];
const NO_CREDIT: ScriptedReply = { kind: 'error', status: 400, message: 'Your credit balance is too low' };

const reader = (model: string[], more: object = {}) =>
  modelAgent({
    name: 'reader',
    description: 'Reads',
    instructions: 'Read.',
    model,
    tools: {
      page: {
        description: 'Returns a page',
        input: z.object({ n: z.number() }),
        trusted: true,
        run: ({ n }) => `page ${n}`,
      },
    },
    ...more,
  });
const page = (n: number) => calling('page', { n }, { reasoning: `thought ${n}` });
const asked = () => step.requests.map(({ model }) => model.split('-')[0]);
const thoughts = () =>
  step.requests.map(({ body }) => [...new Set(JSON.stringify(body).match(/(?<=thought )\d/g))].join(''));

test.each([
  ['an outage', DOWN],
  ['a broken connection', { kind: 'reset' } as const],
  ['exhausted credit', NO_CREDIT],
])(
  'after %s, the second model gets the conversation without the reasoning of the first',
  async (_why, error) => {
    const { output, decisions, usage } = await step.run(
      reader([CLAUDE, GPT]),
      inOrder(page(1), error, page(2)),
    );
    expect(output).toBe('done');
    expect(asked()).toEqual(['claude', 'claude', 'gpt', 'gpt']);
    expect(resultsIn(step.requests.at(-1))).toEqual(['page 1', 'page 2']);
    expect(thoughts()).toEqual(['', '1', '', '2']);
    expect(decisions).toContainEqual({
      type: 'modelFellBack',
      rationale: expect.stringMatching(/^openai\S+ answered instead: anthropic/),
    });
    expect(usage.find(({ model }) => model === GPT)).toMatchObject({ calls: 2 });
  },
);

test('a later attempt starts with the first model, which gets only its own reasoning', async () => {
  const agent = reader([CLAUDE, GPT]);
  await expect(step.run(agent, inOrder(page(1), DOWN, page(2), DOWN, DOWN))).rejects.toMatchObject({
    type: 'ModelUnavailable',
  });
  const { decisions } = await step.run(agent, inOrder());
  expect([asked(), thoughts()]).toEqual([['claude'], ['1']]);
  expect(decisions.map(({ type }) => type)).toEqual(['modelFellBack']);
});

test('each model gets the effort in its own form', async () => {
  await step.run(reader([CLAUDE, GPT], { reasoningEffort: 'high' }), inOrder(DOWN));
  expect(step.requests.map(({ body }) => body)).toMatchObject([
    { output_config: { effort: 'high' } },
    { reasoning: { effort: 'high' } },
  ]);
});

test('Gemini gets a placeholder for the signature of a foreign tool call', async () => {
  await step.run(reader([CLAUDE, 'google/gemini-3-pro']), inOrder(page(1), DOWN));
  expect(JSON.stringify(step.requests.at(-1)?.body)).toContain('skip_thought_signature_validator');
});

test('an invalid request does not fall back', async () => {
  const refused = step.run(reader([CLAUDE, GPT]), inOrder({ kind: 'error', status: 400 }));
  await expect(refused).rejects.toMatchObject({ type: 'ModelRefused' });
  expect(asked()).toEqual(['claude']);
});

test('if one model is out of credit and the other is down, the step is retried', async () => {
  await expect(step.run(reader([CLAUDE, GPT]), inOrder(NO_CREDIT, DOWN))).rejects.toMatchObject({
    type: 'ModelUnavailable',
  });
});

test('a second model with a wrong key does not make an outage final', async () => {
  const attempt = step.run(reader([CLAUDE, GPT]), inOrder(DOWN, { kind: 'error', status: 401 }));
  await expect(attempt).rejects.toMatchObject({ type: 'ModelUnavailable' });
});

test('`callAgent` gives a slow model its time', async () => {
  await step.run(reader([CLAUDE, GPT]), inOrder({ kind: 'answer', text: 'late', latency: 1200 }));
  expect(asked()).toEqual(['claude']);
});

test('each model of the list is checked', () => {
  expect(() => reader([])).toThrow('a list of at least one model');
  expect(() => reader([CLAUDE, 'gpt'])).toThrow('provider/model');
  const warnings = retiredModels([reader([CLAUDE, 'openai/gpt-5-mini'])], Date.parse('2026-12-26'), {});
  expect(warnings).toMatchObject([{ message: expect.stringContaining('openai/gpt-5-mini') }]);
});
