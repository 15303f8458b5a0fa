// The notes that a chat's agent gets stay in its conversation, and never reach the page.
import { z } from 'zod';
import { defineAgent, defineTeam, modelAgent } from '../../../../src';
import { chatHandler } from '../../../../src/entries/http';
import { ScriptedModel, type ScriptedRequest } from '../../../../src/testing';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const NOTE = 'The margin is 40%';
const requests: ScriptedRequest[] = [];
const model = ScriptedModel.imitate('openai/gpt-6-luna', (request) => {
  requests.push(request);
  const asks = request.messages.at(-1)?.text === 'Look';
  return asks ? { kind: 'answer', toolCalls: [{ name: 'scout', input: { input: 'Go' } }] } : 'Done.';
});
const text = { input: z.string(), output: z.string() };
const scout = defineAgent({
  name: 'scout',
  description: 'Posts',
  ...text,
  act: (_input, { board }) => board.post(NOTE).then(() => 'Looked.'),
});
const desk = modelAgent({
  name: 'desk',
  description: 'Answers',
  instructions: 'Help.',
  model,
  board: true,
  agents: [scout],
});
const front = defineAgent({
  name: 'front',
  description: 'Posts, then passes the message on',
  ...text,
  async act(message, { board, call }) {
    if (message === 'Hello') await board.post(NOTE);
    return call(desk, message, { conversation: true });
  },
});

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(defineTeam({ agents: [desk, front] }).agents);
});
afterAll(() => cadre.close());

test.each([
  ['desk', 'Look'],
  ['front', 'Hello'],
])(
  'the model of %s gets a note once, and neither the page nor the stored messages have it',
  async (agent, first) => {
    const handler = chatHandler({ client: () => cadre.client, authorize: () => ({ thread: agent, agent }) });
    const chat = new BrowserChat(handler, { id: agent });
    await chat.sendMessage({ text: first });
    await chat.sendMessage({ text: 'Thanks' });
    const prompt =
      requests
        .at(-1)
        ?.messages.map((message) => message.text)
        .join('\n') ?? '';
    expect(prompt.split(NOTE)).toHaveLength(2);
    expect(prompt).not.toContain('withdrawn');
    expect(chat.messages).toHaveLength(4);
    expect(JSON.stringify([chat.messages, await cadre.client.thread(agent).messages()])).not.toContain(NOTE);
  },
);
