// The models and tools that `streamText` and Cadre share, for each version of the SDK.
import { ReadableStream } from 'node:stream/web';
import { setImmediate } from 'node:timers/promises';
import * as ai7 from 'ai';
import * as ai6 from 'ai6';
import { z } from 'zod';
import { CONVERSATIONS } from './conversations.mts';
import { passGate } from './gate.mts';

export interface Setup {
  readonly name: string;
  readonly version: 6 | 7;
  /** The test uses only the functions that both versions have. */
  readonly sdk: typeof ai7;
  readonly kind: 'tools' | 'agent';
}

export const SETUPS: readonly Setup[] = ([6, 7] as const).flatMap((version) => {
  const sdk = version === 7 ? ai7 : (ai6 as unknown as typeof ai7);
  return (['tools', 'agent'] as const).map((kind) => ({ name: `${kind}-${version}`, version, sdk, kind }));
});

export const BROWSER_TOOLS = ['pick', 'locate'];

/** Sends a part to the page. `options` is the second argument of the tool's `execute`. */
type Write = (part: ai7.UIMessageChunk, options: object) => void;
type Prompt = readonly { readonly role: string }[];

const USAGE = { inputTokens: { total: 10, noCache: 10 }, outputTokens: { total: 5, text: 5 } };

async function* answer(version: Setup['version'], prompt: Prompt): AsyncGenerator<object> {
  const first = JSON.stringify(prompt.find(({ role }) => role === 'user'));
  const [, conversation] = Object.entries(CONVERSATIONS).find(([name]) => first.includes(`"text":"${name}`)) ?? [];
  const parts = conversation?.answers(JSON.stringify(prompt))[prompt.filter(({ role }) => role === 'assistant').length];
  if (parts === undefined) throw new Error(`The script has no answer to ${JSON.stringify(prompt)}`);
  yield { type: 'stream-start', warnings: [] };
  for (const part of parts) {
    if (part.type === 'gate') await passGate();
    else yield part.type === 'file' && version === 7 ? { ...part, data: { type: 'data', data: part.data } } : part;
  }
  const hasCalls = parts.some((part) => part.type === 'tool-call' && !part.providerExecuted);
  yield { type: 'finish', finishReason: { unified: hasCalls ? 'tool-calls' : 'stop' }, usage: USAGE };
}

export function createModel({ version }: Setup) {
  return {
    specificationVersion: version === 7 ? 'v4' : 'v3',
    provider: 'anthropic',
    modelId: 'claude-haiku-5-5',
    supportedUrls: {},
    doGenerate: () => Promise.reject(new Error('The scripted model only streams')),
    doStream: async ({ prompt }: { prompt: Prompt }) => ({ stream: ReadableStream.from(answer(version, prompt)) }),
  } as unknown as Extract<ai7.LanguageModel, { specificationVersion: 'v4' }>;
}

export function createTools({ sdk }: Setup, write: Write): ai7.ToolSet {
  const common = { description: 'A tool', inputSchema: z.object({ city: z.string() }) };
  return {
    search: { type: 'provider', id: 'anthropic.search', args: {}, isProviderExecuted: true, inputSchema: common.inputSchema } as ai7.Tool,
    hotels: sdk.tool({
      ...common,
      title: 'Hotels',
      metadata: { icon: 'bed' },
      execute: () => ({ names: ['Bristol', 'Grand'] }),
      toModelOutput: () => ({ type: 'text', value: 'two hotels' }),
    }),
    plugin: sdk.dynamicTool({ ...common, execute: (input) => ({ input }) }),
    forecast: sdk.tool({
      ...common,
      async *execute() {
        yield { sky: 'measuring' };
        await passGate();
        yield { sky: 'sunny' };
      },
    }),
    report: sdk.tool({
      ...common,
      async execute(_input, options) {
        // With the SDK alone, a part that is written at once overtakes the chunks of its call.
        await setImmediate();
        write({ type: 'data-toast', data: 'Started', transient: true }, options);
        write({ type: 'data-note', data: 'A part without an id' }, options);
        write({ type: 'source-url', sourceId: 'archive', url: 'https://example.com/archive' }, options);
        write({ type: 'data-report', id: 'report', data: { stage: 'drafting' } }, options);
        await passGate();
        write({ type: 'data-report', id: 'report', data: { stage: 'written' } }, options);
        write({ type: 'file', mediaType: 'text/plain', url: 'data:text/plain;base64,T3Nsbw==' }, options);
        return 'written';
      },
    }),
    broken: sdk.tool({ ...common, execute: (): Promise<string> => Promise.reject(new Error('The disk is full')) }),
    book: sdk.tool({ ...common, needsApproval: true, execute: ({ city }) => ({ booked: city }) }),
    pay: sdk.tool({ ...common, needsApproval: true, execute: (): Promise<string> => Promise.reject(new Error('The card has expired')) }),
    pick: sdk.tool({ ...common, outputSchema: z.object({ day: z.string() }) }),
    locate: sdk.tool({ ...common, outputSchema: z.string() }),
  };
}
