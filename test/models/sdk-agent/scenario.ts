/** Generates agents from the AI SDK's settings. Each one writes all that its model, tools and hooks see into a trace. */
// oxlint-disable typescript/no-explicit-any -- the generated settings have no common type.
import * as fc from 'fast-check';
import { z } from 'zod';
import { loadSdk } from '../../support/sdk-versions';
import { withoutIntended } from './intended';

Reflect.set(globalThis, 'AI_SDK_LOG_WARNINGS', false);

/** The calls that the model can make. */
const CALLS = {
  look: ['look', {}],
  pay: ['pay', { on: '2026-01-02' }],
  book: ['book', {}],
  shown: ['shown', {}],
  receipt: ['receipt', {}],
  average: ['average', {}],
  fails: ['fails', {}],
  invalid: ['pay', { on: 5 }],
  misspelt: ['LOOK', {}],
  search: ['search', { query: 'refund' }],
  refund: ['refund', {}],
  picture: ['picture', {}],
  web: ['web', { query: 'cards' }],
} as const;

const PNG =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';

interface Kit {
  readonly ai: any;
  readonly note: (kind: string, value: unknown) => void;
  readonly model: (id: string) => object;
}

const mask = (messages: unknown): unknown => JSON.parse(JSON.stringify(messages).replaceAll('4111', '****'));
const listen = ({ note }: Kit, ...names: string[]): object =>
  Object.fromEntries(names.map((name) => [name, (event: unknown) => note(name, event)]));

/** The results of several `prepareStep` are merged. */
const FEATURES = {
  sampling: () => ({
    temperature: 0.2,
    topP: 0.9,
    topK: 3,
    seed: 7,
    stopSequences: ['END'],
    presencePenalty: 0.1,
    frequencyPenalty: 0.2,
  }),
  // These two choose the agent's class.
  subclass: () => ({}),
  override: () => ({}),
  // This one chooses the prompt.
  files: () => ({}),
  routing: () => ({ headers: { 'x-desk': 'one' }, providerOptions: { shop: { tier: 'low' } } }),
  activeTools: () => ({ activeTools: ['look', 'pay', 'book', 'search', 'refund', 'web'] }),
  order: () => ({ toolOrder: ['pay', 'look'], toolCallConcurrency: 1, reasoning: 'low' }),
  output: ({ ai }) => ({ output: ai.Output.object({ schema: z.object({ isDone: z.boolean() }) }) }),
  stopWhen: ({ ai, note }) => ({
    stopWhen: [
      ai.stepCountIs(4),
      ({ steps }: any) => (
        note('stopWhen', steps), steps.flatMap((step: any) => step.toolResults).length > 3
      ),
    ],
  }),
  listeners: (kit) =>
    listen(
      kit,
      'onStart',
      'onStepStart',
      'onLanguageModelCallStart',
      'onLanguageModelCallEnd',
      'onToolExecutionStart',
      'onToolExecutionEnd',
      'onStepEnd',
      'onEnd',
      'onWarning',
    ),
  telemetry: ({ note }) => ({
    experimental_telemetry: {
      isEnabled: true,
      integrations: {
        onStepFinish: ({ usage }: any) => note('telemetry', usage),
        onEnd: ({ totalUsage }: any) => note('telemetry', totalUsage),
      },
    },
  }),
  repair: ({ note }) => ({
    experimental_repairToolCall: ({ toolCall }: any) => {
      note('repairToolCall', toolCall);
      return {
        ...toolCall,
        toolName: toolCall.toolName.toLowerCase(),
        input: toolCall.input.replace('5', '"2026-05-05"'),
      };
    },
  }),
  refine: () => ({ experimental_refineToolInput: { look: ({ limit }: any) => ({ limit: limit + 1 }) } }),
  prepareCall: () => ({
    prepareCall: (call: any) => ({
      ...call,
      ...(call.prompt && { prompt: `Today: ${call.prompt}` }),
      temperature: 1,
    }),
  }),
  context: () => ({
    prepareStep: ({ stepNumber, runtimeContext }: any) => {
      if (stepNumber % 2 === 1) return {};
      const next = { key: `secret-key ${runtimeContext?.key} ${stepNumber}` };
      return { runtimeContext: next, toolsContext: { pay: next } };
    },
  }),
  instructions: () => ({
    prepareStep: ({ stepNumber }: any) => (stepNumber === 1 ? { system: 'Be strict.' } : {}),
  }),
  messages: () => ({
    prepareStep: ({ stepNumber, messages }: any) =>
      [{ messages: mask(messages) }, {}, { messages: [messages[0], ...messages.slice(-2)] }][stepNumber],
  }),
  otherModel: ({ model }) => ({
    prepareStep: ({ stepNumber }: any) => (stepNumber === 1 ? { model: model('large') } : {}),
  }),
  middleware: ({ ai }) => ({
    prepareStep: ({ stepNumber, model }: any) =>
      stepNumber === 2
        ? {
            model: ai.wrapLanguageModel({
              model,
              middleware: ai.defaultSettingsMiddleware({ settings: { seed: 1 } }),
            }),
          }
        : {},
  }),
  asksModel: ({ ai }) => ({
    prepareStep: async ({ model, stepNumber }: any) => {
      if (stepNumber % 2 === 1) return {};
      const { text } = await ai.generateText({ model, prompt: 'Rate the customer.', maxOutputTokens: 50 });
      return { system: `Help. ${text}` };
    },
  }),
} satisfies Record<string, (kit: Kit) => object>;

export interface Scenario {
  readonly features: readonly (keyof typeof FEATURES)[];
  /** The calls of each answer before the last one. */
  readonly answers: readonly (readonly (keyof typeof CALLS)[])[];
}

export const ALL_FEATURES = Object.keys(FEATURES) as (keyof typeof FEATURES)[];
const PROMPT = 'Pay with card 4111.';

/** Returns the prompt of a scenario, with a file in each form. */
export function makePrompt({ features }: Scenario): any {
  if (!features.includes('files') || features.includes('override')) return PROMPT;
  const forms = [
    PNG,
    { type: 'data', data: PNG },
    { type: 'url', url: new URL(`data:image/png;base64,${PNG}`) },
    { type: 'reference', reference: { openai: 'file-1' } },
  ];
  const files = forms.map((data) => ({ type: 'file', mediaType: 'image/png', data }));
  return [{ role: 'user', content: [{ type: 'text', text: PROMPT }, ...files] }];
}

export const scenarios: fc.Arbitrary<Scenario> = fc.record({
  features: fc.subarray(ALL_FEATURES),
  answers: fc.array(
    fc.subarray(Object.keys(CALLS) as (keyof typeof CALLS)[], { minLength: 1, maxLength: 3 }),
    { minLength: 1, maxLength: 4 },
  ),
});

/** `before` runs before each call of the model or a tool, and may throw. */
export function makeAgent(
  { features, answers }: Scenario,
  before = (_kind: string, _call: string): void => undefined,
) {
  const ai = loadSdk(7);
  const trace: Record<string, unknown[]> = {};
  const note = (kind: string, value: unknown): void => void (trace[kind] ??= []).push(withoutIntended(value));
  let [step, requests] = [0, 0];
  const model = (modelId: string): object => ({
    specificationVersion: 'v4',
    // For an unknown provider, Cadre would ask for a structured output through a tool.
    // For Chat Completions, Cadre would move a tool's picture out of its result.
    provider: 'openai.own',
    modelId,
    supportedUrls: {},
    doGenerate: async (request: any) => {
      before('model', String(requests));
      note('requests', { modelId, ...request });
      requests += 1;
      const isAside = request.maxOutputTokens === 50;
      const calls = (isAside ? [] : (answers[step++] ?? [])).map((name) => ({
        type: 'tool-call',
        toolCallId: `${name}-${step}`,
        toolName: CALLS[name][0],
        input: JSON.stringify(CALLS[name][1]),
        ...(name === 'web' && { providerExecuted: true }),
      }));
      const found = calls
        .filter(({ providerExecuted }) => providerExecuted)
        .map(({ toolCallId, toolName }) => ({
          type: 'tool-result',
          toolCallId,
          toolName,
          result: { hits: 1 },
        }));
      const isLast = calls.length === found.length;
      const text = isAside ? `Rating ${requests}.` : isLast ? '{"isDone":true}' : `Step ${step}.`;
      const source = { type: 'source', sourceType: 'url', id: `s${step}`, url: 'https://example.com/' };
      return {
        content: [{ type: 'reasoning', text: 'Hm.' }, { type: 'text', text }, source, ...calls, ...found],
        finishReason: { unified: isLast ? 'stop' : 'tool-calls', raw: 'end' },
        usage: {
          inputTokens: { total: 10 * requests, noCache: 10 * requests },
          outputTokens: { total: requests, text: requests },
        },
        response: {
          id: `r${requests}`,
          timestamp: new Date(requests),
          modelId,
          headers: { 'set-cookie': 'secret-key' },
        },
        warnings: [{ type: 'other', message: `Warning ${requests}` }],
      };
    },
  });
  const tool = (run: (input: any) => unknown, more: object = {}): object => ({
    inputSchema: z.object({}),
    onInputAvailable: ({ toolCallId }: any) => note('onInputAvailable', toolCallId),
    execute: (input: unknown, { toolCallId, context }: any) => {
      before('tool', toolCallId);
      note('tools', { toolCallId, input, context });
      return run(input);
    },
    ...more,
  });
  class Receipt {
    readonly #unit = 'EUR';
    constructor() {
      Object.assign(
        this,
        tool(() => ({ at: new Date(0), bytes: Buffer.from('paid') })),
      );
    }
    get description(): string {
      return `Prints a receipt in ${this.#unit}`;
    }
    toModelOutput({ toolCallId, output }: any): object {
      note('toModelOutput', toolCallId);
      return { type: 'text', value: `${output.at.getTime()} ${output.bytes.toString('hex')} ${this.#unit}` };
    }
  }
  const tools = {
    receipt: new Receipt(),
    average: tool(() => ({ average: Number.NaN })),
    look: tool(({ limit }) => ({ rows: limit }), {
      inputSchema: z.object({ limit: z.number().default(10) }),
      title: 'Look',
    }),
    pay: tool(({ on }) => `paid in ${on.getUTCFullYear()}`, {
      inputSchema: z.object({ on: z.string().transform((day) => new Date(day)) }),
    }),
    book: tool(() => ({ booking: 7 })),
    shown: tool(() => ({ hidden: 1 }), { toModelOutput: () => ({ type: 'text', value: 'a short form' }) }),
    picture: tool(() => PNG, {
      toModelOutput: ({ output: data }: any) => ({
        type: 'content',
        value: [{ type: 'file', mediaType: 'image/png', data: { type: 'data', data } }],
      }),
    }),
    web: {
      type: 'provider',
      id: 'openai.web_search',
      args: {},
      inputSchema: z.object({ query: z.string() }),
      isProviderExecuted: true,
    },
    fails: tool(() => Promise.reject(new Error('Sold out'))),
    refund: tool(() => 'refunded', {
      description: 'Sends a refund',
      deferLoading: true,
    }),
    search: ai.toolSearch(),
  };
  const parts: any[] = features.map((name) => FEATURES[name]({ ai, note, model }));
  const hooks = parts.flatMap(({ prepareStep }) => prepareStep ?? []);
  const prepareStep = async (options: any): Promise<unknown> => {
    note('prepareStep', { ...options, model: options.model.modelId });
    return Object.assign({}, ...(await Promise.all(hooks.map((hook) => hook(options)))));
  };
  const common = { model: model('small'), instructions: 'Help.', maxOutputTokens: 500, tools };
  const settings = Object.assign(common, ...parts, hooks.length > 0 && { prepareStep });
  class Desk extends ai.ToolLoopAgent {
    constructor() {
      super(settings);
    }
  }
  const Base = features.includes('subclass') ? Desk : ai.ToolLoopAgent;
  class Polite extends Base {
    readonly greeting = 'Hello.';
    generate({ prompt, messages, ...call }: any): unknown {
      return super.generate({ ...call, prompt: `${this.greeting} ${prompt ?? messages[0].content}` });
    }
  }
  return { agent: new (features.includes('override') ? Polite : Base)(settings), trace };
}
