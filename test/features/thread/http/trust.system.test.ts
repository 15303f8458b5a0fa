// Who may answer the question of the trust rule in a chat.
import { defineTeam } from '../../../../src';
import { type ChatAccess, chatHandler } from '../../../../src/entries/http';
import { QUESTION, makeSupport, refunds } from '../../../activities/team/shop';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

let cadre: ServerCadre;

beforeAll(async () => {
  const agents = [makeSupport(), makeSupport({ name: 'confirming', refund: { approval: true } })];
  cadre = await startServerCadre([...defineTeam({ agents }).agents]);
});
afterAll(() => cadre.close());
beforeEach(() => void (refunds.length = 0));

function openChat(id: string, access: Partial<ChatAccess>): BrowserChat {
  const authorize = () => ({ thread: id, agent: 'support', approver: 'ada', ...access });
  return new BrowserChat(chatHandler({ client: () => cadre.client, authorize }), { id });
}

async function waitForQuestion(id: string) {
  const findTurn = async () => (await cadre.client.thread(id).openTurns())[0];
  await until(async () => (await (await findTurn())?.describe())?.state.steps['answer']?.kind === 'asking');
  const turn = await findTurn();
  if (turn === undefined) throw new Error('The turn has ended');
  return { turn, question: await turn.question('answer') };
}

test('only an operator answers, and the next turn names the same tool', async () => {
  const chat = openChat('operator', {});
  for (const text of ['The lamp is broken', 'Refund again']) {
    const sent = chat.sendMessage({ text });
    const { turn, question } = await waitForQuestion('operator');
    expect(question).toMatchObject({ question: QUESTION });
    await turn.answer('answer', 'yes', { hash: question.hash });
    await sent;
    expect(chat.approvalId).toBe('');
    await turn.result();
    await until(async () => (await cadre.client.thread('operator').openTurns()).length === 0);
  }
  expect(refunds).toEqual([7, 7]);
});

test.each([
  ['authorize allows it', { approvesAfterUntrusted: true }],
  ['the tool always asks', { agent: 'confirming' }],
])('the user answers if %s', async (id, access) => {
  const chat = openChat(id.replaceAll(' ', '-'), access);
  await chat.sendMessage({ text: 'The lamp is broken' });
  expect(chat.shown).toEqual(['order output-available', 'refund approval-requested']);
  await chat.respond(true);
  expect(refunds).toEqual([7]);
});
