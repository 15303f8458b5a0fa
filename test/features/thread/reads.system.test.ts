// The reads of the artifact store in one turn with a reader. `npm run bench -- thread` counts them in a bucket.
import { modelAgent } from '../../../src';
import { modelOfFile } from '../../models/scripted';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const model = modelOfFile();
let cadre: ServerCadre;
beforeAll(async () => {
  const options = {
    name: 'support',
    description: 'Helps',
    model: 'openai/gpt-6-luna',
    instructions: 'Help.',
  };
  cadre = await startServerCadre([modelAgent(options)]);
});
afterAll(() => cadre.close());

test('only the agent reads the calls of a turn whose stream is whole', async () => {
  model.becomes(() => 'Hi');
  const recall = jest.spyOn(cadre.client.artifacts, 'recall');
  const turn = await cadre.client.thread('counted', { agent: 'support' }).send('Hello');
  await turn.result();
  let text = '';
  for await (const part of turn.parts()) if (part.type === 'text') text += part.text;
  expect(text).toBe('Hi');
  // The agent looks for a first entry in the folders of both layouts.
  const calls = recall.mock.calls.map(([name]) => name).filter((name) => name.includes('calls/'));
  expect(calls.map((name) => name.split('/').at(-1))).toEqual(['begun-000001', 'begun-000001']);
});
