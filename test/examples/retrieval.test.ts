// Runs the retrieval example against a server with the protocol of OpenAI's embeddings API.
import type { Server } from 'node:http';
import { json } from 'node:stream/consumers';
import { MockEmbeddingModelV3 } from 'ai/test';
import type { Agent, CadreConfig } from 'cadre';
import { callAgent, callTask } from 'cadre/testing';
import { retrieval } from '../../examples/patterns/retrieval';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { addressOf, listen } from '../../src/testing/loopback';
import { modelOfFile } from '../models/scripted';
import { TemporaryFolder } from '../support/temporary-folder';

process.env['CADRE_MODEL'] = 'anthropic/claude-haiku-4-5';
const NAME = 'openai/text-embedding-3-small';
const QUESTION = 'How long is the warranty?';
const WARRANTY = 'All devices have a warranty of two years.';
const chat = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const vectorOf = (text: string): number[] => [
  1,
  ...[/warranty/, /refund/i].map((word) => Number(word.test(text))),
];
const searchOf = ({ agents }: CadreConfig) => agents?.[0] as Agent<string, string[]>;
let server: Server;
let requests: number;

beforeAll(async () => {
  server = await listen();
  process.env['OPENAI_BASE_URL'] = addressOf(server);
  server.on('request', (request, response) => {
    void json(request).then((body) => {
      const { model, input } = body as { model: string; input: string[] };
      const hasKey = request.headers.authorization === `Bearer ${process.env['OPENAI_API_KEY']}`;
      const found = request.url === '/embeddings' && model === 'text-embedding-3-small';
      response.writeHead(hasKey ? (found ? 200 : 404) : 401, { 'content-type': 'application/json' });
      if (response.statusCode !== 200) return response.end('{"error":{"message":"Refused"}}');
      requests += 1;
      const data = input.map((text, index) => ({ index, embedding: vectorOf(text) }));
      return response.end(JSON.stringify({ data, usage: { prompt_tokens: 50 * input.length } }));
    });
  });
});
afterAll(() => server.close().closeAllConnections());
beforeEach(() => {
  requests = 0;
  chat.calls.length = 0;
  chat.becomes(() => 'Two years.');
});

test('the model answers from the closest passages', async () => {
  expect(await callTask('ask', { question: QUESTION }, { config: retrieval(NAME) })).toBe('Two years.');
  const prompt = chat.calls[0]?.request.messages[0]?.text;
  expect(prompt).toContain(WARRANTY);
  expect(prompt).not.toContain('Our support team');
});

test('embeddings count in the cost, and a retry does not request them again', async () => {
  const artifacts = new FileArtifactStore(folder.path);
  const search = searchOf(retrieval(NAME));
  const first = await callAgent(search, QUESTION, { artifacts });
  const retry = await callAgent(search, QUESTION, { artifacts, attempt: 2 });
  expect(retry.output).toEqual(first.output);
  expect(retry.usage).toMatchObject([{ model: NAME, calls: 2, tokens: 250, microUsd: 5 }]);
  expect(requests).toBe(2);
});

test.each([{ calls: 1 }, { tokens: 100 }])(
  'a budget of %j refuses embeddings that do not fit',
  async (budget) => {
    const run = callTask('ask', { question: QUESTION }, { config: retrieval(NAME), budget });
    await expect(run).rejects.toMatchObject({ type: 'BudgetReached' });
    expect(requests).toBeLessThan(2);
    expect(chat.calls).toEqual([]);
  },
);

test('a model object that reports no tokens is charged their maximum', async () => {
  const local = new MockEmbeddingModelV3({
    provider: 'local.embedding',
    modelId: 'small',
    doEmbed: ({ values }) => Promise.resolve({ embeddings: values.map(vectorOf), warnings: [] }),
  });
  const { output, usage } = await callAgent(searchOf(retrieval(local)), QUESTION);
  expect(output[0]).toBe(WARRANTY);
  expect(usage).toMatchObject([{ model: 'local/small', calls: 5, unpriced: true }]);
  expect(usage[0]?.tokens).toBeGreaterThan(200);
});

test.each([
  ['openai/unknown', 'ModelRefused'],
  ['anthropic/claude-haiku-4-5', 'ModelUnknown'],
])('%s fails with %s', async (name, type) => {
  await expect(callAgent(searchOf(retrieval(name)), QUESTION)).rejects.toMatchObject({ type });
});
