// Model objects with middleware, warnings, files of AI SDK 7, and the gateway.
import type { LanguageModelV3, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { AttemptCalls } from '../../../src/activities/calls/recorded-calls';
import { openForTask } from '../../../src/models/call/call-model';
import { limitInKey, outputTokensFor } from '../../../src/models/cost/output-tokens';
import { answerStream } from '../../../src/models/frameworks/answer-stream';
import { callForFramework } from '../../../src/models/frameworks/framework-call';
import { modelAgent } from '../../../src/models/model-agent';
import { modelFacts } from '../../../src/models/model-facts';
import { priceOf } from '../../../src/models/cost/prices';
import { languageModel } from '../../../src/models/providers/model-object';
import { effortOptions } from '../../../src/models/providers/reasoning-effort';
import { withSdkFiles } from '../../../src/models/providers/sdk-files';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { callAgent } from '../../../src/testing/call-agent';
import { loadSdk } from '../../support/sdk-versions';
import { TemporaryFolder } from '../../support/temporary-folder';
import { observedCall } from '../observed-call';

const folder = TemporaryFolder.ofEachTest();
const prompt: LanguageModelV3CallOptions['prompt'] = [
  { role: 'user', content: [{ type: 'text', text: 'Hi' }] },
];
const ignore = (): void => undefined;
let sent: LanguageModelV3CallOptions;

function makeModel(fields: object = {}, provider = 'openai'): LanguageModelV3 {
  const doGenerate: LanguageModelV3['doGenerate'] = async (request) => {
    sent = request;
    const usage = { inputTokens: { total: 10 }, outputTokens: { total: 5 } };
    return {
      content: [{ type: 'text', text: 'Fine.' }],
      finishReason: { unified: 'stop' },
      usage,
      warnings: [],
      ...fields,
    } as never;
  };
  const doStream: LanguageModelV3['doStream'] = async (request) => ({
    stream: answerStream(await doGenerate(request)),
  });
  return {
    specificationVersion: 'v3',
    provider,
    modelId: 'gpt-6-luna',
    supportedUrls: {},
    doGenerate,
    doStream,
  };
}

function runAgent(settings: object, stream = false): Promise<{ output: unknown }> {
  const agent = new (loadSdk(7).ToolLoopAgent)(settings);
  return callAgent(modelAgent({ name: 'desk', description: 'Helps', agent, stream }), 'Hi');
}

describe.each([6, 7] as const)('a model of AI SDK %i', (version) => {
  const limitTo = (maxOutputTokens: number): LanguageModelV3 => {
    const { wrapLanguageModel, defaultSettingsMiddleware } = loadSdk(version);
    return wrapLanguageModel({
      model: makeModel(),
      middleware: defaultSettingsMiddleware({ settings: { maxOutputTokens } }),
    });
  };

  it('keeps the limit in its default settings, unless the agent has one', async () => {
    await callAgent(
      modelAgent({ name: 'desk', description: 'Helps', instructions: 'Help.', model: limitTo(500) }),
      'Hi',
    );
    expect(sent.maxOutputTokens).toBe(500);
    await runAgent({ model: limitTo(500), maxOutputTokens: 70 });
    expect(sent.maxOutputTokens).toBe(70);
  });

  it.each([
    ['its middleware', { maxOutputTokens: 500 }, {}, ['Fine.Fine.', 500]],
    ['prepareCall', {}, { maxOutputTokens: 70 }, ['Fine.Fine.', 70]],
    ['its provider', {}, {}, ['Fine.', 64_000]],
  ])(
    'does not repeat a request that was cut off at the limit of %s',
    async (_, settings, ofCall, expected) => {
      const { wrapLanguageModel, defaultSettingsMiddleware } = loadSdk(version);
      const reasons = ['length', 'stop'];
      const doGenerate: LanguageModelV3['doGenerate'] = (options) => {
        const request = { body: { max_tokens: options.maxOutputTokens } };
        return makeModel({ request, finishReason: { unified: reasons.shift() } }).doGenerate(options);
      };
      const middleware = defaultSettingsMiddleware({ settings });
      const model = wrapLanguageModel({ model: { ...makeModel(), doGenerate }, middleware });
      const { output } = await runAgent({
        model,
        prepareCall: (call: object) => ({ ...call, ...ofCall }),
      });
      expect([output, sent.maxOutputTokens]).toEqual(expected);
    },
  );

  it('cannot exceed its reservation in a budget', async () => {
    const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };
    const { signal } = new AbortController();
    const charge = { reserve: async () => undefined, settle: async () => undefined };
    const artifacts = new FileArtifactStore(folder.path);
    const calls = new AttemptCalls({ artifacts, action: 'task/step', agent: 'desk', charge, log, signal });
    const model = await openForTask(limitTo(100_000), false, 'task');
    await callForFramework(model, { prompt }, { calls, signal, log, stream: ignore, decide: ignore });
    expect(sent.maxOutputTokens).toBe(32_000);
  });

  it.each([false, true])("reports warnings, except about Cadre's settings (stream: %s)", async (stream) => {
    Reflect.set(globalThis, 'AI_SDK_LOG_WARNINGS', false);
    const warnings = ['topK', 'maxOutputTokens'].map((feature) => ({ type: 'unsupported', feature }));
    const seen: unknown[] = [];
    const listen = (event: { warnings: unknown }): void => void seen.push(event.warnings);
    const settings = {
      model: makeModel({ warnings }),
      onStepFinish: listen,
      onWarning: listen,
    };
    await runAgent(settings, stream);
    expect(seen).toEqual([[warnings[0]], [warnings[0]]]);
    await runAgent({ ...settings, maxOutputTokens: 70 }, stream);
    expect(seen.at(-1)).toEqual(warnings);
  });
});

describe('files of AI SDK 7', () => {
  const file = (data: unknown): object => ({ type: 'file', mediaType: 'image/png', data });

  it.each([
    { type: 'reference', reference: { openai: 'file-1' } },
    { type: 'text', text: 'Notes' },
    { type: 'data', data: 'AAAA' },
    { type: 'url', url: new URL('https://example.com/a.png') },
  ])('keep the form $type, also if the SDK does not convert them', async (data) => {
    const content = [file({ type: 'data', data: 'BBBB' })];
    const model = withSdkFiles(
      languageModel<never>({ ...makeModel({ content }), specificationVersion: 'v4' }),
    );
    const request = {
      prompt: [
        { role: 'user', content: [file(data)] },
        {
          role: 'tool',
          content: [{ type: 'tool-result', output: { type: 'content', value: [file(data)] } }],
        },
      ],
    };
    const answer = await { ...model, specificationVersion: 'v4' }.doGenerate(request as never);
    expect([sent, answer.content]).toEqual([request, content]);
  });
});

describe('a model of the gateway', () => {
  it.each([
    ['openai/gpt-6-luna', 'openai/gpt-6-luna'],
    ['anthropic/claude-sonnet-4.5', 'anthropic/claude-sonnet-4-5'],
    ['google/gemini-2.5-pro', 'google/gemini-2.5-pro'],
    ['openai/text-embedding-3-small', 'openai/text-embedding-3-small'],
  ])('%s has the price and the facts of its maker', (id, name) => {
    expect(priceOf(`gateway/${id}`)).toMatchObject({ input: priceOf(name)?.input });
    expect(modelFacts(`gateway/${id}`)).toEqual(modelFacts(name));
  });

  it.each(['openai/gpt-6-luna', 'moonshotai/kimi-k2.5', 'xai/grok-4', 'zai/glm-5'])(
    '%s has room to reason, and finds its earlier records',
    (id) => {
      expect([outputTokensFor(`gateway/${id}`), limitInKey(`gateway/${id}`, 32_000)]).toEqual([32_000, 4096]);
    },
  );

  it('costs what the gateway reports if it has no price', async () => {
    const model = makeModel({ providerMetadata: { gateway: { cost: '0.00014' } } }, 'gateway');
    const { usage } = await observedCall(model, 'gateway/moonshotai/kimi-k2.5', { prompt });
    expect([usage?.microUsd, usage?.unpriced]).toEqual([140, undefined]);
  });

  it("gets the effort and the cache options in its maker's form", async () => {
    const name = 'gateway/anthropic/claude-sonnet-4.6';
    const tools = [{ type: 'function' as const, name: 'look', inputSchema: {} }];
    await observedCall(makeModel({}, 'gateway'), name, {
      prompt,
      tools,
      providerOptions: effortOptions(name, 'low', false),
    });
    expect(sent).toMatchObject({
      providerOptions: { anthropic: { effort: 'low' } },
      prompt: [{ providerOptions: { anthropic: { cacheControl: { type: 'ephemeral' } } } }],
    });
  });
});
