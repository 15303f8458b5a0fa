/** The requests of a chat page. Each checks its response. */
const { once } = require('node:events');
const { request } = require('node:http');
const { json } = require('node:stream/consumers');
const { summary } = require('../measure');
const { lookUp, makeQuestion, makeText, makeTurns } = require('./work');

const TIMEOUT = 180_000;
let questions = 0;

async function post({ port }, path, body) {
  const headers = { 'content-type': 'application/json' };
  const options = {
    host: '127.0.0.1',
    port,
    path,
    method: 'POST',
    headers,
    signal: AbortSignal.timeout(TIMEOUT),
  };
  const [response] = await once(request(options).end(JSON.stringify(body)), 'response');
  if (response.statusCode !== 200) throw new Error(`${path} answered with status ${response.statusCode}`);
  return response.setEncoding('utf8');
}

/** Yields the chunks of a UI message stream. */
async function* readChunks(response) {
  let rest = '';
  for await (const data of response) {
    const events = (rest + data).split('\n\n');
    rest = events.pop();
    for (const event of events)
      if (event.startsWith('data: {')) yield JSON.parse(event.slice('data: '.length));
  }
}

/**
 * Sends a message as `useChat` does, and reads the answer. Returns three times in ms: to the `firstText`, the median
 * `delay` of a piece, and from the model's last piece to the `end` of the response. `onText(length)` follows the
 * text, and `beforeLastPiece` is that of the model.
 */
async function sendTurn(system, chat, pace, { onText, beforeLastPiece } = {}) {
  questions += 1;
  const id = `q${questions}`;
  const { requests, sent } = system.model.expect(id, beforeLastPiece);
  const body = { id: chat, trigger: 'submit-message', earlier: 40, messages: [makeQuestion(pace, id)] };
  const arrived = [];
  let text = '';
  let hasResult = false;
  const began = performance.now();
  for await (const chunk of readChunks(await post(system, '/api/chat', body))) {
    hasResult ||= chunk.type === 'tool-output-available';
    if (chunk.type !== 'text-delta') continue;
    text += chunk.delta;
    arrived.push({ length: text.length, at: performance.now() });
    onText?.(text.length);
  }
  const ended = performance.now();
  if (text !== makeText(id) || !hasResult || requests.length !== 2)
    throw new Error(
      `A wrong answer after ${requests.length} model calls: ${text.length} characters, ${hasResult ? 'a' : 'no'} tool result`,
    );
  const delays = sent.map(({ length, at }) => arrived.find((piece) => piece.length >= length).at - at);
  return { id, firstText: arrived[0].at - began, delay: summary(delays).p50, end: ended - sent.at(-1).at };
}

async function importTurns(system, chat, count) {
  await json(await post(system, '/import', { id: chat, messages: makeTurns(chat, count) }));
}

/** Loads the messages of a chat, which must have the answer to the question `id`. */
async function openChat(system, chat, id) {
  const messages = JSON.stringify(await json(await post(system, '/history', { id: chat })));
  if (!messages.includes(makeText(id)) || !messages.includes(lookUp({ order: id }).notes))
    throw new Error('The stored chat lacks an answer');
}

/** Loads a full page of an owner's chats. */
async function openSidebar(system, owner, limit) {
  const { length } = await json(await post(system, '/sidebar', { owner, limit }));
  if (length < limit) throw new Error(`The sidebar has ${length} of ${limit} chats`);
}

module.exports = { importTurns, openChat, openSidebar, sendTurn };
