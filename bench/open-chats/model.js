/**
 * A Chat Completions server that keeps calls open. It streams one piece to each call every 5 s, and ends the calls
 * once all have been open together for 20 s. It runs in the benchmark's own process.
 */
const { once } = require('node:events');
const { createServer } = require('node:http');
const { text } = require('node:stream/consumers');

const PIECE_INTERVAL = 5000;
/** Longer than the heartbeat timeout, so that missed heartbeats show as repeated calls. */
const HOLD = 20_000;
/** Time in ms without a new call after which the server stops waiting for the rest. */
const PATIENCE = 30_000;
const usage = { prompt_tokens: 12_000, completion_tokens: 10, total_tokens: 12_010 };

const event = (choice, more) =>
  `data: ${JSON.stringify({ id: 'c', choices: [{ index: 0, ...choice }], ...more })}\n\n`;
const piece = event({ delta: { role: 'assistant', content: 'word ' } });
const end = `${event({ delta: {}, finish_reason: 'stop' }, { usage })}data: [DONE]\n\n`;

/** Starts a server that waits for `count` calls. `seen` has its counts, and the time of the most open calls. */
async function startHoldingModel(count) {
  const open = new Set();
  const seen = { calls: 0, mostOpen: 0, mostOpenAt: 0 };
  let isHolding = true;
  let timer;
  const release = () => {
    isHolding = false;
    for (const response of open) response.end(end);
  };
  const answer = async (request, response) => {
    const body = await text(request);
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(piece);
    const isWarmUp = body.includes('Warm up');
    if (!isWarmUp) seen.calls += 1;
    if (isWarmUp || !isHolding) {
      response.end(end);
      return;
    }
    open.add(response);
    const pieces = setInterval(() => response.writableEnded || response.write(piece), PIECE_INTERVAL);
    response.once('close', () => {
      clearInterval(pieces);
      open.delete(response);
    });
    if (open.size <= seen.mostOpen) return;
    Object.assign(seen, { mostOpen: open.size, mostOpenAt: performance.now() });
    clearTimeout(timer);
    timer = setTimeout(release, open.size === count ? HOLD : PATIENCE);
  };
  const server = createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
    answer(request, response).catch(() => response.destroy());
  });
  await once(server.listen({ port: 0, host: '127.0.0.1', backlog: 4096 }), 'listening');
  return {
    url: `http://127.0.0.1:${server.address().port}/v1`,
    seen,
    close() {
      clearTimeout(timer);
      server.close().closeAllConnections();
    },
  };
}

module.exports = { startHoldingModel };
