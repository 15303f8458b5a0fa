// Citations and a provider's own parts exist only in version 4 of the model interface. Cadre records version 3.
// oxlint-disable typescript/no-explicit-any -- the models of the two versions have no common type.
import { APICallError, ToolLoopAgent } from 'ai';
import { z } from 'zod';
import { defineAgent, modelAgent } from '../../../src';
import { answerStream } from '../../../src/models/frameworks/answer-stream';
import { loadSdk } from '../../support/sdk-versions';
import { attemptsOfEachTest, inOrder } from '../loop/attempts';

const step = attemptsOfEachTest();
const COMMON = { name: 'desk', description: 'Helps' };
const citations = [{ source: { type: 'source', sourceType: 'url', id: 'one', url: 'https://example.com/' } }];
const CUSTOM = { type: 'custom', kind: 'own.compaction', providerMetadata: { own: { item: 'packed' } } };
const SKETCH = {
  type: 'reasoning-file',
  mediaType: 'image/png',
  data: { type: 'data', data: Uint8Array.of(1, 2, 3) },
};
const FIRST = [CUSTOM, SKETCH, { type: 'text', text: 'I look.', citations }];
const CALL = { type: 'tool-call', toolCallId: 'a', toolName: 'look', input: '{}' };
const look = { inputSchema: z.object({}), execute: () => 'seen' };
const READS = { effect: 'read', trusted: true } as const;

/** Returns a model that gives `answers` in order. `down` is an outage. */
function makeModel(answers: (object[] | 'down')[], fields: object = {}) {
  const prompts: any[][] = [];
  const doGenerate = async ({ prompt }: any): Promise<any> => {
    prompts.push(prompt);
    const content = answers.shift() ?? [{ type: 'text', text: 'Done.' }];
    if (content === 'down')
      throw new APICallError({ message: 'Down', url: '', requestBodyValues: {}, statusCode: 503 });
    return {
      content,
      finishReason: { unified: content.includes(CALL) ? 'tool-calls' : 'stop', raw: 'end' },
      usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } },
      warnings: [],
    };
  };
  const doStream = async (request: object) => ({ stream: answerStream(await doGenerate(request)) });
  const model: any = {
    specificationVersion: 'v4',
    provider: 'own',
    modelId: 'one',
    supportedUrls: {},
    doGenerate,
    doStream,
    ...fields,
  };
  return { model, readSentBack: () => prompts.at(-1)?.find(({ role }) => role === 'assistant').content };
}

const makePlain = (model: any, stream: boolean) =>
  modelAgent({ ...COMMON, instructions: 'Help.', model, stream, tools: { look: { ...look, ...READS } } });
const listTypes = (parts: { type: string }[]): string[] => parts.map(({ type }) => type);

describe.each([false, true])('stream: %s', (stream) => {
  const SENT_BACK = [
    { type: 'custom', kind: CUSTOM.kind, providerOptions: CUSTOM.providerMetadata },
    { type: 'reasoning-file', mediaType: 'image/png', data: { type: 'data', data: 'AQID' } },
    { type: 'text' },
    { type: 'tool-call' },
  ];

  test('a plain agent sends the parts back, also after a retry', async () => {
    const { model, readSentBack } = makeModel([[...FIRST, CALL], 'down']);
    await expect(step.run(makePlain(model, stream), inOrder())).rejects.toThrow('503');
    expect(readSentBack()).toMatchObject(SENT_BACK);
    await step.run(makePlain(model, stream), inOrder());
    expect(readSentBack()).toMatchObject(SENT_BACK);
  });

  test('the hooks of a ToolLoopAgent get them after a retry', async () => {
    const { model, readSentBack } = makeModel([[...FIRST, CALL], 'down']);
    const onEnd = jest.fn();
    const loop = new ToolLoopAgent({ model, tools: { look }, onEnd });
    const agent = modelAgent({ ...COMMON, agent: loop, stream, rights: { look: READS } });
    await expect(step.run(agent, inOrder())).rejects.toThrow('503');
    await step.run(agent, inOrder());
    expect(readSentBack()).toMatchObject(SENT_BACK);
    expect(onEnd.mock.calls[0][0].steps[0].content.slice(0, 3)).toMatchObject([
      CUSTOM,
      { type: 'reasoning-file', file: { base64: 'AQID' } },
      { type: 'text', citations },
    ]);
  });

  test.each([
    [7, [CUSTOM, { type: 'reasoning-file', file: { base64: 'AQID' } }, { type: 'text', citations }]],
    [6, [{ type: 'text' }]],
  ] as const)(
    '`context.model` gives AI SDK %i the parts that it knows, also from the record',
    async (version, parts) => {
      const { model } = makeModel([FIRST, 'down']);
      const contents: unknown[] = [];
      const agent = defineAgent({
        ...COMMON,
        input: z.string(),
        output: z.string(),
        async act(prompt, context) {
          const call = loadSdk(version)[stream ? 'streamText' : 'generateText'];
          contents.push(await (await call({ model: context.model(model), prompt })).content);
          if (contents.length === 1) throw new Error('Lost');
          return 'Done.';
        },
      });
      await expect(step.run(agent, inOrder())).rejects.toThrow('Lost');
      await step.run(agent, inOrder());
      expect(contents).toMatchObject([parts, parts]);
    },
  );
});

test.each([
  ['another provider', { provider: 'other' }],
  ['AI SDK 6', { specificationVersion: 'v3', modelId: 'two' }],
])('a fallback of %s does not get them', async (_title, fields) => {
  const [first, fallback] = [makeModel([[...FIRST, CALL], 'down']), makeModel([], fields)];
  await step.run(makePlain([first.model, fallback.model], false), inOrder());
  expect(listTypes(fallback.readSentBack())).toEqual(['text', 'tool-call']);
});
