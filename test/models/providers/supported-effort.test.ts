import { createAnthropic } from '@ai-sdk/anthropic';
import { createOpenAI } from '@ai-sdk/openai';
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { Call } from '../../../src/activities/calls/call';
import { modelAgent } from '../../../src/models/model-agent';
import { modelFacts } from '../../../src/models/model-facts';
import { loadPrices } from '../../../src/models/cost/prices';
import type { ModelObject } from '../../../src/models/providers/model-object';
import type { ProviderOptions } from '../../../src/models/providers/provider-options';
import { openModel } from '../../../src/models/providers/providers';
import {
  REASONING_EFFORTS,
  type ReasoningEffort,
  effortOptions,
} from '../../../src/models/providers/reasoning-effort';
import { withSupportedEffort } from '../../../src/models/providers/supported-effort';
import { callThrough } from '../observed-call';
import { callScripted, modelOfFile } from '../scripted';

const server = modelOfFile();
const prompt: LanguageModelV3CallOptions['prompt'] = [
  { role: 'user', content: [{ type: 'text', text: 'Hi' }] },
];

interface Body {
  readonly reasoning?: { readonly effort?: string };
  readonly reasoning_effort?: string;
  readonly output_config?: { readonly effort?: string };
  readonly thinking?: { readonly type: string };
}

/** Returns the effort or the type of thinking that the server got last. */
function sentEffort(): string | undefined {
  const body = server.calls.at(-1)?.request.body as Body;
  const efforts = [
    body.thinking?.type,
    body.reasoning?.effort,
    body.reasoning_effort,
    body.output_config?.effort,
  ];
  return efforts.filter((one) => one !== undefined && one !== 'adaptive').join(' ') || undefined;
}

async function sentBy(model: string | ModelObject, reasoningEffort: ReasoningEffort) {
  const agent = modelAgent({
    name: 'greeter',
    description: 'Greets',
    instructions: 'Greet.',
    model,
    reasoningEffort,
  });
  expect(await callScripted(server, agent, 'Hi', () => 'Hello')).toMatchObject({ output: 'Hello' });
  return sentEffort();
}

test.each<[string, ReasoningEffort, string | undefined]>([
  ['anthropic/claude-haiku-4-5', 'high', undefined],
  ['anthropic/claude-haiku-4-5', 'none', 'disabled'],
  ['anthropic/claude-haiku-5-5', 'none', 'disabled'],
  ['anthropic/claude-sonnet-4-6', 'xhigh', 'high'],
  ['anthropic/claude-sonnet-4-6', 'max', 'max'],
  ['anthropic/claude-sonnet-5-5', 'none', 'between_tools'],
  ['anthropic/claude-sonnet-5-6', 'none', 'low'],
  ['anthropic/claude-mythos-5-2', 'none', 'low'],
  ['google/gemini-3.8-flash', 'minimal', 'low'],
  ['google/gemini-3.6-flash', 'none', 'minimal'],
  ['openai/gpt-5.5', 'minimal', 'low'],
  ['openai/gpt-5.5', 'max', 'xhigh'],
  ['openai/gpt-6-luna', 'minimal', 'low'],
  ['openai/gpt-6-luna', 'none', 'none'],
  ['openai/gpt-6.2-sol', 'none', 'low'],
  ['openrouter/anthropic/claude-sonnet-5.6', 'none', 'low'],
  ['openrouter/anthropic/claude-haiku-4.5', 'high', 'high'],
  ['compatible/unknown', 'minimal', 'minimal'],
])('%s with the effort %s gets %s', async (model, effort, sent) => {
  expect(await sentBy(model, effort)).toBe(sent);
});

test('the AI SDK sends the corrected effort for every model of OpenAI that has efforts', async () => {
  server.becomes(() => 'Hello');
  const names = Object.keys(loadPrices({}).models).filter((name) => /^openai\/gpt-(?:5\.[2-9]|6)/.test(name));
  for (const name of names) {
    const { efforts } = modelFacts(name) ?? {};
    if (efforts === undefined) continue;
    const model = await openModel(name);
    for (const effort of REASONING_EFFORTS.filter((one) => !efforts.includes(one) || one === 'none')) {
      await model.doGenerate(
        withSupportedEffort({ prompt, providerOptions: effortOptions(name, effort, true) }, name),
      );
      expect([name, effort, efforts]).toEqual([name, effort, expect.arrayContaining([sentEffort()])]);
    }
  }
});

describe('a host gets the effort in the option that its provider reads', () => {
  const access = () => ({
    baseURL: process.env['OPENAI_BASE_URL'] ?? '',
    apiKey: process.env['OPENAI_API_KEY'] ?? '',
  });

  it.each([
    ['vertex.anthropic.messages', 'claude-sonnet-4-6@20260217'],
    ['bedrock.anthropic.messages', 'us.anthropic.claude-sonnet-4-6'],
  ])('%s', async (name, id) => {
    expect(await sentBy(createAnthropic({ ...access(), name })(id), 'xhigh')).toBe('high');
  });

  it.each(['chat', 'responses'] as const)('azure.%s', async (api) => {
    const open: (id: string) => ModelObject = createOpenAI({ ...access(), name: 'azure' })[api];
    expect(await sentBy(open('gpt-5.2'), 'max')).toBe('xhigh');
  });

  it('bedrock-mantle.responses', async () => {
    const model = createOpenAI({ ...access(), name: 'bedrock-mantle' }).responses('openai.gpt-5.5');
    expect(await sentBy(model, 'max')).toBe('xhigh');
  });

  it.each<[string, string, ReasoningEffort, ProviderOptions]>([
    [
      'amazon-bedrock',
      'us.anthropic.claude-sonnet-5-6',
      'none',
      { bedrock: { reasoningConfig: { maxReasoningEffort: 'low' } } },
    ],
    [
      'amazon-bedrock',
      'us.anthropic.claude-haiku-5-5',
      'none',
      { bedrock: { additionalModelRequestFields: { thinking: { type: 'disabled' } } } },
    ],
    [
      'google.vertex.chat',
      'gemini-4-carbon',
      'none',
      { google: { thinkingConfig: { thinkingLevel: 'low' } } },
    ],
    [
      'google.generative-ai',
      'gemini-2.5-flash-lite',
      'medium',
      { google: { thinkingConfig: { thinkingBudget: 8192 } } },
    ],
    ['openrouter', 'openai/gpt-6.2-sol', 'none', { openrouter: { reasoning: { effort: 'low' } } }],
  ])('%s: %s', (provider, id, effort, expected) => {
    const name = `${provider.split('.')[0]}/${id}`;
    const options = { prompt, providerOptions: effortOptions(name, effort, false) };
    const { openaiCompatible: _unread, ...read } =
      withSupportedEffort(options, name, provider).providerOptions ?? {};
    expect(read).toEqual(expected);
  });

  it('unless Chat Completions would then refuse the tools', () => {
    const name = 'azure/gpt-5.4';
    const tools = [{ type: 'function' as const, name: 'look', inputSchema: {} }];
    const options = { prompt, tools, providerOptions: effortOptions(name, 'high', false) };
    expect(withSupportedEffort(options, name, 'azure.chat')).toEqual(options);
  });
});

test('the key of a recorded call has the effort as it was asked for', async () => {
  server.becomes(() => 'Hello');
  const name = 'openai/gpt-5.5';
  const requests: unknown[] = [];
  const calls = {
    run<Result>(call: Call<Result>): Promise<Result> {
      requests.push(call.request);
      return Promise.resolve(call.run());
    },
  };
  const options = { prompt, providerOptions: effortOptions(name, 'minimal', true) };
  await callThrough(await openModel(name), name, options, { calls, outputTokens: 1000 });
  expect(sentEffort()).toBe('low');
  expect(requests).toEqual([
    { prompt, maxOutputTokens: 1000, providerOptions: { openai: { reasoningEffort: 'minimal' } } },
  ]);
});
