// The random lives also run with `answerId`, on two pages. These are its rules for repeats and mistakes.
import { defineTeam } from '../../../../src';
import { chatHandler } from '../../../../src/entries/http';
import { deriveAnswerId } from '../../../../src/storage/thread/answer-ids';
import { agent } from '../../../support/agents';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents: [agent('desk', () => 'Fine.')] }).agents]);
});
afterAll(() => cadre.close());

function open(id: string, answerIds: string[]) {
  const onError = jest.fn();
  const handler = chatHandler({
    client: () => cadre.client,
    authorize: () => ({ thread: id, agent: 'desk', answerId: answerIds.shift() ?? 'unused' }),
    onError,
  });
  const listIds = async () => (await handler.messages({ thread: id })).map((message) => message.id);
  return { chat: () => new BrowserChat(handler, { id }), listIds, onError };
}
const hello = { id: 'm1', role: 'user' as const, parts: [{ type: 'text' as const, text: 'Hello' }] };

test('an answer keeps its first id, live, repeated and stored, and a retry gets a new one', async () => {
  const { chat, listIds } = open('first', ['a1', 'a2', 'a3']);
  const [page, repeating] = [chat(), chat()];
  await page.sendMessage(hello);
  await repeating.sendMessage(hello);
  expect([page.lastMessage?.id, repeating.lastMessage?.id, await listIds()]).toEqual([
    'a1',
    'a1',
    ['m1', 'a1'],
  ]);
  await page.regenerate();
  expect([page.lastMessage?.id, await listIds()]).toEqual(['a3', ['m1', 'a3']]);
});

test.each([
  ['a1', 'to be new in the thread'],
  ['m2', "neither the id of the user's message"],
  ['', '`answerId`'],
])('the id "%s" refuses a second message', async (id, text) => {
  const { chat, listIds, onError } = open(`wrong-${id}`, ['a1', id]);
  const page = chat();
  await page.sendMessage(hello);
  await page.sendMessage({ ...hello, id: 'm2' });
  expect([page.status, await listIds()]).toEqual(['error', ['m1', 'a1']]);
  expect(String(onError.mock.calls[0]?.[0])).toContain(text);
});

test('the answer to a notice gets a UUID', () => {
  expect(deriveAnswerId('turn')).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-8[0-9a-f]{3}-[0-9a-f]{12}$/);
});
