// Two pages follow one thread with the chat class of the package in the argument. Fails if a page shows something wrong.
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { chatTransport } from 'cadre/chat';
import { CadreClient } from 'cadre/client';
import { chatHandler } from 'cadre/http';

const id = process.argv[2];
const { AbstractChat, lastAssistantMessageIsCompleteWithApprovalResponses: sendAutomaticallyWhen } = await import(id);
const client = await CadreClient.connect();
const handle = chatHandler({ client: () => client, authorize: () => ({ thread: id, agent: 'mixed', approver: 'ada' }) });

async function open() {
  const state = {
    status: 'ready',
    messages: await handle.messages({ thread: id }),
    pushMessage: (message) => (state.messages = [...state.messages, structuredClone(message)]),
    replaceMessage: (index, message) => (state.messages = state.messages.with(index, structuredClone(message))),
    snapshot: (value) => structuredClone(value),
  };
  const transport = chatTransport({ api: 'http://localhost/api/chat', fetch: (url, init) => handle(new Request(url, init)) });
  const chat = new AbstractChat({ id, state, transport, sendAutomaticallyWhen });
  transport.follow(chat, { onWaiting: (messages) => (chat.waiting = messages.length) });
  await chat.resumeStream();
  return chat;
}

const view = ({ messages }) => messages.map(({ parts, metadata }) => [metadata?.status, ...parts.map(({ type, text, state }) => text ?? `${type} ${state}`)]);

async function shows(chat, count, status) {
  const isShown = () => chat.messages.length === count && chat.lastMessage.metadata?.status === status;
  for (const end = Date.now() + 100_000; !isShown() || /submitted|streaming/.test(chat.status); await delay(20))
    assert.ok(Date.now() < end, JSON.stringify([count, status, chat.error?.message, view(chat)]));
}

const first = await open();
await Promise.all(['Refund my order.', 'Thanks.'].map((text) => first.sendMessage({ text })));
await shows(first, 2, 'waiting');
const second = await open();
assert.deepEqual([view(second), first.waiting, second.waiting], [view(first), 1, 1]);
await second.addToolApprovalResponse({ id: second.lastMessage.parts.at(-1).approval.id, approved: true });
await Promise.all([shows(first, 4, 'completed'), shows(second, 4, 'completed')]);

// The app can also start a turn, and an old page must not remove it.
await (await client.thread(id, { agent: 'mixed' }).send('From the app.')).result();
await first.regenerate();
await shows(first, 6, 'completed');
await second.resumeStream();
const stored = view({ messages: await handle.messages({ thread: id }) });
assert.deepEqual([view(first), view(second), view(await open())], [stored, stored, stored]);
process.exit(0);
