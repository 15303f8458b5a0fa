/**
 * A Chat Completions server that calls the tool at once, and then begins its answer at once. It runs in the
 * benchmark's own process, so that it shares a clock with the readers.
 */
const { once } = require('node:events');
const { createServer } = require('node:http');
const { text } = require('node:stream/consumers');
const { setTimeout: delay } = require('node:timers/promises');
const { PIECES, makePieces } = require('./work');

/** Words per piece, and ms between pieces. A `quick` answer has the same text in 10 pieces. */
const PACES = { real: { words: 1, gap: 1000 / 60 }, quick: { words: PIECES / 10, gap: 10 } };

const event = (choice, more) =>
  `data: ${JSON.stringify({ id: 'c', model: 'chat', choices: [{ index: 0, ...choice }], ...more })}\n\n`;

function formatEnd(reason, requestBytes) {
  const prompt = Math.floor(requestBytes / 4);
  const usage = { prompt_tokens: prompt, completion_tokens: PIECES, total_tokens: prompt + PIECES };
  return `${event({ delta: {}, finish_reason: reason }, { usage })}data: [DONE]\n\n`;
}

function formatToolCall(id) {
  const called = { name: 'order', arguments: JSON.stringify({ order: id }) };
  const call = { index: 0, id: `call-${id}`, type: 'function', function: called };
  return event({ delta: { role: 'assistant', tool_calls: [call] } });
}

async function streamAnswer(response, id, { words, gap }, turn) {
  const [pieces, began] = [makePieces(id), performance.now()];
  let length = 0;
  for (let at = 0; at < PIECES; at += words) {
    if (at > 0) await delay(Math.max(0, began + (at / words) * gap - performance.now()));
    if (at + words >= PIECES) await turn.beforeLastPiece?.(length);
    const content = pieces.slice(at, at + words).join('');
    length += content.length;
    turn.sent.push({ length, at: performance.now() });
    response.write(event({ delta: { content } }));
  }
}

/**
 * Starts the server. `expect(id, beforeLastPiece)` announces a question, and returns `{ requests, sent }`, which the
 * server fills: the bytes of each request, and for each piece its time and the length of the text so far. The last
 * piece waits for `beforeLastPiece(length)`.
 */
async function startModel() {
  const turns = new Map();
  const answer = async (request, response) => {
    const body = await text(request);
    const { messages } = JSON.parse(body);
    const question = JSON.stringify(messages.findLast(({ role }) => role === 'user').content);
    const [, pace, id] = /"(real|quick) (\S+)/.exec(question);
    const turn = turns.get(id);
    turn.requests.push(body.length);
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    if (messages.at(-1).role === 'tool') {
      await streamAnswer(response, id, PACES[pace], turn);
      response.end(formatEnd('stop', body.length));
    } else response.end(formatToolCall(id) + formatEnd('tool_calls', body.length));
  };
  const server = createServer({ keepAliveTimeout: 300_000, noDelay: true }, (request, response) => {
    answer(request, response).catch((error) => {
      console.error(error);
      response.destroy();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${server.address().port}/v1`,
    expect(id, beforeLastPiece) {
      turns.set(id, { requests: [], sent: [], beforeLastPiece });
      return turns.get(id);
    },
    close: () => server.close().closeAllConnections(),
  };
}

module.exports = { startModel };
