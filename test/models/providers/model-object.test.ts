// Tests models that a program passes as objects of the AI SDK.
import { createOpenAI } from '@ai-sdk/openai';
import { createAnthropic as createAnthropic6 } from 'anthropic-6';
import { createOpenAI as createVersion6 } from 'openai-6';
import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import type { ModelObject } from '../../../src/models/providers/model-object';
import { callScripted, modelOfFile } from '../scripted';

const model = modelOfFile();
const described = { name: 'asker', description: 'an agent', instructions: 'Do what the step says.' } as const;
const order = {
  description: 'Finds an order',
  input: z.object({ id: z.string() }),
  effect: 'read',
  trusted: true,
  run: () => 'shipped',
} as const;

describe.each([
  ['responses', 6],
  ['chat', 6],
  ['responses', 7],
  ['chat', 7],
] as const)("OpenAI's %s of AI SDK %i", (kind, version) => {
  const openai = () => {
    const { OPENAI_BASE_URL: baseURL = '', OPENAI_API_KEY: apiKey = '' } = process.env;
    const open: (id: string) => ModelObject = (version === 6 ? createVersion6 : createOpenAI)({
      baseURL,
      apiKey,
    })[kind];
    return open('gpt-5.4-mini');
  };

  test.each([
    ['all fields required', z.object({ state: z.string() }), true],
    ['optional fields', z.object({ state: z.string(), note: z.string().optional() }), false],
  ])('takes an output with %s', async (_what, output, strict) => {
    const agent = modelAgent({ ...described, model: openai(), output, tools: { order } });
    const called = await callScripted(model, agent, {}, ({ turn }) =>
      turn === 1
        ? { kind: 'answer', reasoning: 'I look.', toolCalls: [{ name: 'order', input: { id: 'A' } }] }
        : { kind: 'answer', output: { state: 'shipped' } },
    );
    expect(called.output).toEqual({ state: 'shipped' });
    expect(JSON.stringify(model.calls[0]?.request.body)).toContain(`"strict":${strict}`);
  });
});

test("a provider's tool of AI SDK 6 reaches a named model, and a model object of that version", async () => {
  const anthropic = createAnthropic6();
  const tools = { search: anthropic.tools.webSearch_20250305({ maxUses: 1 }) };
  for (const one of ['anthropic/claude-haiku-5-5', anthropic('claude-haiku-5-5')]) {
    await callScripted(model, modelAgent({ ...described, model: one, tools }), {}, () => 'Done.');
    expect(model.calls[0]?.request.body['tools']).toMatchObject([
      { type: 'web_search_20250305', max_uses: 1 },
    ]);
  }
});

test('a model of AI SDK 7 is called like one of version 6', async () => {
  const asked: unknown[] = [];
  const own: ModelObject = {
    specificationVersion: 'v4',
    provider: 'own.chat',
    modelId: 'seven',
    supportedUrls: {},
    doGenerate: (options) => {
      asked.push(options);
      return Promise.resolve({
        content: [
          { type: 'custom', kind: 'own.any' },
          { type: 'text', text: 'It rains.' },
        ],
        finishReason: { unified: 'stop', raw: 'stop' },
        usage: { inputTokens: { total: 3 }, outputTokens: { total: 2 } },
        warnings: [],
      });
    },
    doStream: () => Promise.reject(new Error('not asked for')),
  };
  const { output, usage } = await callScripted(model, modelAgent({ ...described, model: own }), {}, () => '');
  expect(output).toBe('It rains.');
  expect(usage).toMatchObject([{ model: 'own/seven', inputTokens: 3, outputTokens: 2 }]);
  expect(asked).toHaveLength(1);
});
