// Open browser tabs outlive a deployment, so the chat page of the last release must work with today's handler.
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../src';
import { chatHandler } from '../../src/entries/http';
import { ScriptedModel } from '../../src/testing';
import { until } from '../support/cli';
import { LAST_RELEASE } from '../support/released-checkout';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';
import { type Handler, Tab, cutResponse } from './tab';

const builtChat = jest.requireActual<object>(`./${LAST_RELEASE}/built-chat.js`);
const tabs: Tab[] = [];
/** The messages that the model was asked about. */
const asked: string[] = [];
let cadre: ServerCadre;

const desk = modelAgent({
  name: 'desk',
  description: 'Helps a guest',
  instructions: 'Help.',
  model: ScriptedModel.imitate('openai/gpt-6-luna', async ({ messages }) => {
    const text = messages.at(-1)?.text.split('\n').at(-1) ?? '';
    asked.push(text);
    if (text === 'refund') return { kind: 'answer', toolCalls: [{ name: 'refund', input: {} }] };
    if (text === 'early') await until(() => tabs.at(-1)?.waiting.length === 1);
    return `Answer to ${text}`;
  }),
  tools: { refund: { description: 'Refunds', input: z.object({}), approval: true, run: () => 'refunded' } },
});

const handler = chatHandler({
  client: () => cadre.client,
  authorize: (_request, { chatId }) => ({ thread: chatId, agent: 'desk', approver: 'ada' }),
});

function openTab(id: string, host: Handler = handler): Tab {
  const tab = new Tab(builtChat, host, id);
  tabs.push(tab);
  return tab;
}

beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents: [desk] }).agents]);
});

afterAll(async () => {
  for (const tab of tabs) {
    tab.unfollow();
    await tab.stop();
  }
  await cadre.close();
});

test('a tab starts a thread, reconnects after a cut response, and cancels the turn', async () => {
  let isCut = false;
  const tab = openTab('cut', async (request) => {
    const response = await handler(request);
    if (request.method !== 'POST' || isCut) return response;
    isCut = true;
    return cutResponse(response, 2);
  });
  await tab.sendMessage({ text: 'refund' });
  await until(() => tab.hasStatus('waiting'));
  expect([isCut, tab.shown]).toEqual([true, ['refund approval-requested']]);
  await tab.connection.cancel('cut');
  await until(async () => (await cadre.client.thread('cut').openTurns()).length === 0);
  expect(asked.filter((text) => text.includes('refund'))).toEqual(['refund']);
});

test('a tab shows a message that was typed during an answer as waiting, and then both answers', async () => {
  const tab = openTab('typing');
  void tab.sendMessage({ text: 'early' });
  await until(() => asked.includes('early'));
  void tab.sendMessage({ text: 'late' });
  await until(() => tab.messages.length === 4 && tab.hasStatus('completed'));
  expect(tab.shown).toEqual(['Answer to late']);
  await until(() => tab.waiting.length === 0);
  expect(asked.slice(-2)).toEqual(['early', 'late']);
});
