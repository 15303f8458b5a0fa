// The next model of a list continues the conversation.
import { z } from 'zod';
import { failureInfo } from '../../../src/core/errors/failure-info';
import type { FailureInfo } from '../../../src/core/errors/failures';
import { isBatchFault } from '../../../src/features/batch/core/batch-fault';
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

test.each([
  [
    400,
    'You have reached your specified API usage limits. You will regain access on 2031-05-01 at 00:00 UTC.',
  ],
  [400, 'You have reached your specified workspace API usage limits.'],
  [400, 'This organization has been disabled.'],
  [400, 'API key not valid. Please pass a valid API key.'],
  [400, 'Budget has been exceeded! Current cost: 10.2, Max budget: 10'],
  [400, 'The request failed because your account has an overdue balance.'],
  [401, 'invalid x-api-key'],
  [402, 'Insufficient Balance'],
  [403, 'Your team has either used all available credits or reached its monthly spending limit.'],
  [404, 'model: claude-haiku-5-5'],
  [429, 'Insufficient balance or no resource package.'],
])('trouble with the account (%i, %s) falls back, and stops a batch', async (status, message) => {
  const refusal = { kind: 'error', status, message } as const;
  expect(await step.run(reader([CLAUDE, GPT]), inOrder(refusal, DOWN)).catch(() => asked())).toEqual([
    'claude',
    'gpt',
  ]);
  const failure = await step.run(reader([CLAUDE]), inOrder(refusal)).catch(failureInfo);
  expect(failure).toMatchObject({ type: 'ModelRefused' });
  expect(isBatchFault(failure as FailureInfo)).toBe(true);
});

test.each<[string, ScriptedReply]>([
  ['an invalid request', { kind: 'error', status: 400 }],
  [
    'an invalid tool about billing',
    { kind: 'error', status: 400, message: "Invalid schema for function 'billing'" },
  ],
  [
    'an invalid tool about overdue invoices',
    { kind: 'error', status: 400, message: "Invalid schema for function 'listOverdueInvoices'" },
  ],
  [
    'flagged content',
    { kind: 'error', status: 403, message: 'This model requires moderation. Your input was flagged' },
  ],
])('%s does not fall back, and fails only its row', async (_what, reply) => {
  const failure = await step.run(reader([CLAUDE, GPT]), inOrder(reply)).catch(failureInfo);
  expect(failure).toMatchObject({ type: 'ModelRefused' });
  expect(asked()).toEqual(['claude']);
  expect(isBatchFault(failure as FailureInfo)).toBe(false);
});

test("a model's refusal that mentions an account fails only its row", () => {
  const message = 'The model refused to answer: I cannot reveal an API key or a spending limit';
  expect(isBatchFault({ type: 'ModelRefused', message })).toBe(false);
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
