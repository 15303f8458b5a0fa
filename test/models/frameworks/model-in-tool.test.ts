// A tool streams from a model of its context.
import type { LanguageModelV3, LanguageModelV3StreamPart } from '@ai-sdk/provider';
import { z } from 'zod';
import type { AgentContext } from '../../../src/activities/agent-context';
import { defineAgent } from '../../../src/activities/define-agent';
import { openLiveStream } from '../../../src/models/frameworks/live-stream';
import { runInsideToolStep } from '../../../src/models/tools/tool-context';
import { callAgent } from '../../../src/testing/call-agent';
import { loadSdk } from '../../support/sdk-versions';

type Part = LanguageModelV3StreamPart;
const FINISH = {
  type: 'finish',
  finishReason: { unified: 'stop' },
  usage: { inputTokens: { total: 10 }, outputTokens: { total: 5 } },
} as Part;
const delta = (text: string): Part => ({ type: 'text-delta', id: 'a', delta: text });

describe.each([6, 7] as const)('a model call inside a tool, with AI SDK %i', (version) => {
  /** The model sends `rest` only after the tool has got the first piece. */
  async function draft(context: Pick<AgentContext, 'model'>, rest: readonly Part[]): Promise<string[]> {
    let source!: ReadableStreamDefaultController<Part>;
    const stream = new ReadableStream<Part>({ start: (controller) => void (source = controller) });
    source.enqueue(delta('Dear '));
    const model: LanguageModelV3 = {
      specificationVersion: 'v3',
      provider: 'openai',
      modelId: 'gpt-6-luna',
      supportedUrls: {},
      doGenerate: () => Promise.reject(new Error('Expected a stream')),
      doStream: async () => ({ stream }),
    };
    const pieces: string[] = [];
    for await (const piece of loadSdk(version).streamText({ model: context.model(model), prompt: 'Write' })
      .textStream) {
      if (pieces.push(piece) > 1) continue;
      for (const part of rest) source.enqueue(part);
      source.close();
    }
    return pieces;
  }
  const run = (act: (context: AgentContext) => unknown) =>
    callAgent(
      defineAgent({
        name: 'desk',
        description: 'Helps',
        input: z.null(),
        output: z.unknown(),
        act: (_input, context) => act(context),
      }),
      null,
    );

  it.each(['tool', 'step'])('reaches the %s in pieces, is counted, and is not shown', async (kind) => {
    const rest = [delta('Ada'), FINISH];
    const { output, usage, ...shown } = await run((context) =>
      kind === 'step'
        ? runInsideToolStep(() => draft(context, rest))
        : context.tool('draft', () => draft(context, rest))(null),
    );
    expect(output).toEqual(['Dear ', 'Ada']);
    expect(usage).toMatchObject([{ calls: 1, tokens: 15 }]);
    expect(JSON.stringify(shown)).not.toContain('Dear');
  });

  it('fails the attempt if it breaks off, before the tool uses half an answer', async () => {
    const send = jest.fn();
    const attempt = run((context) => context.tool('draft', () => draft(context, []).then(send))(null));
    await expect(attempt).rejects.toThrow('the stream ended before');
    expect(send).not.toHaveBeenCalled();
  });
});

it('a live stream has no tool call of an answer that is not recorded', async () => {
  let fail!: (error: Error) => void;
  const stream = await openLiveStream((onPiece) => {
    onPiece(delta('Paying'));
    onPiece({ type: 'tool-call', toolCallId: '1', toolName: 'pay', input: '{}' });
    return new Promise((_resolve, reject) => void (fail = reject));
  });
  const types: string[] = [];
  const read = async (): Promise<void> => {
    for await (const { type } of stream)
      if (types.push(type) === 3) setImmediate(fail, new Error('No store'));
  };
  await expect(read()).rejects.toThrow('No store');
  expect(types).toEqual(['stream-start', 'text-start', 'text-delta']);
});
