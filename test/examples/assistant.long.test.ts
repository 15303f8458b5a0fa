import { randomUUID } from 'node:crypto';
import { TestCadre } from 'cadre/testing';
import { assistant } from '../../examples/assistant/cadre.config';
import { answer } from '../../examples/assistant/script';
import { modelOfFile } from '../models/scripted';

const model = modelOfFile();
let team: TestCadre;

beforeAll(async () => {
  team = await TestCadre.create({ agents: [assistant] });
  model.becomes(answer);
});
afterAll(() => team.close());

/** Sends the message in a new thread, and returns the answer. */
async function chat(id: string, text: string): Promise<string> {
  model.calls.length = 0;
  const thread = team.client.thread(randomUUID(), { agent: 'assistant', context: { user: { id } } });
  return (await thread.send(text)).result();
}

/** Returns the contents of all records in a folder of the artifact store. */
async function readRecords(folder: string): Promise<string> {
  const { artifacts } = team.client;
  let all = '';
  for await (const { name } of artifacts.listRecords?.(folder) ?? [])
    all += Buffer.from((await artifacts.recall(name)) ?? []).toString();
  return all;
}

const readRequests = (): string => JSON.stringify(model.calls.map(({ request }) => request.body));

test('remembers a user across threads, shows nothing to another user, and forgets on request', async () => {
  await chat('ada', 'I live in Tromsø.');
  expect(await chat('ada', 'Where do I live?')).toBe('You live in Tromsø.');
  expect(await readRecords('knowledge')).toContain('Tromsø');

  expect(await chat('bob', 'Where do I live?')).toBe('I do not know where you live.');
  expect(readRequests()).not.toContain('Tromsø');

  expect(await chat('ada', 'Forget where I live.')).toBe('I have forgotten it.');
  expect(await readRecords('knowledge')).not.toContain('Tromsø');
  expect(await chat('ada', 'Where do I live?')).toBe('I do not know where you live.');
  expect(readRequests()).not.toContain('Tromsø');
  // The guide names these copies.
  expect(await readRecords('tasks')).toContain('Tromsø');
});
