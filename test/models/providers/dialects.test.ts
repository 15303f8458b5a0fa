// Hosts whose answers differ from OpenAI's, by name and as model objects.
import { createOpenAI } from '@ai-sdk/openai';
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import type { LanguageModelV4 } from '@ai-sdk/provider';
import { wrapLanguageModel } from 'ai';
import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import type { ScriptedAnswer, ScriptedReply } from '../../../src/testing/scripted-model';
import { DOWN, attemptsOfEachTest, calling, inOrder, resultsIn } from '../loop/attempts';

const step = attemptsOfEachTest();
const access = () => ({
  baseURL: process.env['CADRE_MODEL_URL'] ?? '',
  apiKey: process.env['CADRE_MODEL_KEY'] ?? '',
});
const hours = {
  description: 'Returns the opening hours',
  input: z.object({ day: z.string().optional() }),
  effect: 'read',
  trusted: true,
  run: () => '9 to 5',
} as const;
const desk = (options: object) =>
  modelAgent({ name: 'desk', description: 'Answers', instructions: 'Answer.', tools: { hours }, ...options });
const answer = (fields: Partial<ScriptedAnswer>): ScriptedAnswer => ({
  kind: 'answer',
  text: 'Open',
  ...fields,
});
const thinking = calling('hours', {}, { reasoning: 'Look it up.' });
const listReasoned = (): boolean[] =>
  step.requests.map(({ body }) => JSON.stringify(body).includes('Look it up.'));
const refusal = (message: string): ScriptedReply => ({ kind: 'error', status: 400, message });
const GROQ = refusal("'messages.2' : property 'reasoning_content' is unsupported");

function toObject(model: string): LanguageModelV4 {
  const [name = '', ...id] = model.split('/');
  const provider =
    name === 'openai'
      ? createOpenAI(access())
      : createOpenAICompatible({ name, ...access(), includeUsage: true });
  return provider(id.join('/'));
}

describe.each([
  ['name', true],
  ['name', false],
  ['object', true],
  ['object', false],
])('a model %s (streamed: %s)', (kind, stream) => {
  const agent = (name: string, more: object = {}) =>
    desk({ model: kind === 'name' ? name : toObject(name), stream, ...more });

  test.each([
    [{}, '{"open":true}'],
    [{ output: z.object({ open: z.boolean() }) }, { open: true }],
  ])('returns the final answer without its commentary (%#)', async (options, expected) => {
    const script = inOrder(
      calling('hours', {}, { commentary: 'One moment.' }),
      answer({ commentary: '{"open":false}', text: '{"open":true}' }),
    );
    expect((await step.run(agent('openai/gpt-6-luna', options), script)).output).toEqual(expected);
    expect(step.requests[1]?.messages[1]?.text).toBe('One moment.');
  });

  test('does not continue an answer that was cut off before its final text', async () => {
    const script = inOrder(answer({ commentary: 'One moment.', text: '', finish: 'length' }), answer({}));
    const limited = agent('openai/gpt-6-luna', { maxOutputTokens: 100 });
    expect((await step.run(limited, script)).output).toBe('Open');
  });

  test.each(['gpt-oss-120b', 'magistral-medium-latest'])(
    'sends no reasoning to %s, but keeps it for DeepSeek',
    async (id) => {
      await expect(step.run(agent(`compatible/${id}`), inOrder(thinking, thinking, DOWN))).rejects.toThrow(
        '503',
      );
      expect(listReasoned()).toEqual([false, false, false]);
      await step.run(agent('compatible/deepseek-reasoner'), inOrder());
      expect(listReasoned()).toEqual([true]);
    },
  );

  test('uses calls and texts with an empty finish reason, unless they reach the limit', async () => {
    const script = inOrder(
      calling('hours', {}, { rawFinish: '' }),
      answer({ text: 'Op', rawFinish: '', usage: { outputTokens: 4096 } }),
      answer({ rawFinish: '' }),
    );
    expect((await step.run(agent('compatible/cortex'), script)).output).toBe('Open');
    expect(resultsIn(step.requests[1])).toEqual(['9 to 5']);
  });

  test('runs a call without arguments', async () => {
    await step.run(agent('openrouter/meta/llama'), inOrder(calling('hours', undefined)));
    expect(step.requests.map(resultsIn)).toEqual([[], ['9 to 5']]);
  });

  test("fails at once after Gemini's filter", async () => {
    const failing = step.run(agent('google/gemini-3-pro'), () => answer({ rawFinish: 'MODEL_ARMOR' }));
    await expect(failing).rejects.toMatchObject({ type: 'ModelRefused' });
  });

  test('costs what OpenRouter states, also for a model without a price', async () => {
    const { usage } = await step.run(agent('openrouter/meta/llama'), () =>
      answer({ rawUsage: { cost: 0.002 } }),
    );
    expect(usage.map(({ microUsd, unpriced }) => [microUsd, unpriced])).toEqual([[2000, undefined]]);
  });

  test.each(['num_cached_tokens', 'cached_tokens'])('counts %s', async (field) => {
    const { usage } = await step.run(agent('compatible/any'), () => answer({ rawUsage: { [field]: 30 } }));
    expect(usage).toMatchObject([{ cachedTokens: 30 }]);
  });
});

test('commentary is the answer if no other text follows', async () => {
  const script = (): ScriptedAnswer => answer({ commentary: 'Open', text: '' });
  expect((await step.run(desk({ model: 'openai/gpt-6-luna' }), script)).output).toBe('Open');
});

test('a refusal of reasoning holds until the host requires it', async () => {
  const required = refusal('The reasoning_content must be passed back');
  await step.run(desk({ model: 'compatible/routed' }), inOrder(thinking, GROQ, thinking, required));
  expect(listReasoned()).toEqual([false, true, false, false, true]);
});

test('the same name at another host still gets its reasoning', async () => {
  const model = [toObject('host/any'), toObject('host/any')];
  await step.run(desk({ model }), inOrder(thinking, GROQ, thinking, DOWN));
  expect(listReasoned()).toEqual([false, true, false, false, true]);
});

describe('a stream without a finish reason', () => {
  const usage = { prompt_tokens: 5, completion_tokens: 2 };
  const piece = (finish_reason?: string | null) => ({
    choices: [{ delta: { content: 'Open' }, finish_reason }],
  });
  const closing = { choices: [], usage };
  const run = (events: readonly object[]) => {
    const body = events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join('');
    return step.run(desk({ model: 'compatible/cortex' }), () => ({
      kind: 'raw',
      body,
      contentType: 'text/event-stream',
    }));
  };

  test('is complete if it ends with its token counts', async () => {
    expect((await run([piece(), closing])).output).toBe('Open');
  });

  test.each([
    ['announced a reason', [piece(null), closing]],
    [
      'only the name of a tool',
      [
        { choices: [{ delta: { tool_calls: [{ index: 0, id: 'a', function: { name: 'hours' } }] } }] },
        closing,
      ],
    ],
    ['counts in an empty piece', [piece(''), { choices: [{ delta: {}, finish_reason: '' }], usage }]],
    ['no counts', [piece()]],
    ['an empty reason in each piece', [piece('')]],
    ['counts in each piece', [{ ...piece(''), usage }]],
    ['an error', [piece(''), { error: { message: 'Overloaded' } }, closing]],
  ])('is retried if it has %s', async (_what, events) => {
    await expect(run(events)).rejects.toMatchObject({ type: 'ModelUnavailable' });
  });
});

test.each([
  ['content_filter: PROHIBITED_CONTENT', 'ModelRefused'],
  ['stop', 'ModelUnavailable'],
])('an answer without a message that ends with %s fails with %s', async (finish_reason, type) => {
  const body = JSON.stringify({ choices: [{ index: 0, finish_reason }] });
  const failing = step.run(desk({ model: 'google/gemini-3-pro', stream: false }), () => ({
    kind: 'raw',
    body,
  }));
  await expect(failing).rejects.toMatchObject({ type });
});

test('a call without arguments does not bypass middleware', async () => {
  const model = wrapLanguageModel({
    model: toObject('host/any'),
    middleware: { specificationVersion: 'v3' },
  });
  await expect(step.run(desk({ model }), inOrder(calling('hours', undefined)))).rejects.toMatchObject({
    type: 'ModelUnavailable',
  });
  expect(step.requests).toHaveLength(1);
});

test.each([true, false])("OpenAI's package works with OpenRouter (streamed: %s)", async (stream) => {
  const rawUsage = { cost: 0.002, is_byok: false };
  const script = inOrder(calling('hours', undefined, { rawUsage }), answer({ rawUsage }));
  const { usage } = await step.run(
    desk({ model: createOpenAI(access()).chat('meta/llama'), stream }),
    script,
  );
  expect(usage).toMatchObject([{ microUsd: 4000 }]);
});
