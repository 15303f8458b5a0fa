import { modelAgent } from '../../../src';
import { answerStream } from '../../../src/models/frameworks/answer-stream';
import type { ModelObject } from '../../../src/models/providers/model-object';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const item = { own: { item: 'packed' } };
const doGenerate = jest.fn().mockResolvedValue({
  content: [
    { type: 'custom', kind: 'own.compaction', providerMetadata: item },
    { type: 'reasoning-file', mediaType: 'image/png', data: { type: 'data', data: 'AQID' } },
    { type: 'text', text: 'Fine.' },
  ],
  finishReason: { unified: 'stop', raw: 'end' },
  usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } },
  warnings: [],
});
const model: ModelObject = {
  specificationVersion: 'v4',
  provider: 'own',
  modelId: 'one',
  supportedUrls: {},
  doGenerate,
  doStream: async (request) => ({ stream: answerStream(await doGenerate(request)) }),
};

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([
    modelAgent({ name: 'desk', description: 'Helps', instructions: 'Help.', model, stream: true }),
  ]);
});
afterAll(() => cadre.close());

test("the next turn of a chat sends a provider's own parts back", async () => {
  const thread = cadre.client.thread('parts', { agent: 'desk' });
  for (const text of ['One.', 'Two.']) expect(await (await thread.send(text)).result()).toBe('Fine.');
  expect(doGenerate.mock.lastCall[0].prompt[2].content).toMatchObject([
    { type: 'custom', kind: 'own.compaction', providerOptions: item },
    { type: 'reasoning-file', data: { type: 'data', data: 'AQID' } },
    { type: 'text', text: 'Fine.' },
  ]);
});
