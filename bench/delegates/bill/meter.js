/** A proxy in front of a `ScriptedModel`. It adds up the input tokens that the responses report, as a provider does. */
const { once } = require('node:events');
const { createServer, request: forward } = require('node:http');
const { ScriptedModel } = require('../../../dist/testing');

/** Returns the usage in a response of Anthropic's Messages API or OpenAI's Responses API, streamed or not. */
function findUsage(body) {
  const events = body.startsWith('{') ? [body] : body.match(/(?<=^data: )\{.*/gm);
  return events
    .map((event) => JSON.parse(event))
    .map((event) => (event.message ?? event.response ?? event).usage)
    .find(Boolean);
}

/** Returns the input tokens of a response. `inputTokens` includes the other two counts. */
function readTokens(body) {
  const { input_tokens: input, input_tokens_details: details, ...usage } = findUsage(body);
  if (details !== undefined) {
    const { cached_tokens: cachedTokens, cache_write_tokens: cacheWriteTokens = 0 } = details;
    return { inputTokens: input, cachedTokens, cacheWriteTokens };
  }
  const { cache_read_input_tokens: cachedTokens, cache_creation_input_tokens: cacheWriteTokens } = usage;
  return { inputTokens: input + cachedTokens + cacheWriteTokens, cachedTokens, cacheWriteTokens };
}

/**
 * Starts the proxy. `record(script, work)` runs `work` against a new model, whose cache is empty. It returns the
 * tokens of each call.
 */
async function startMeter() {
  let recording;
  const server = createServer({ keepAliveTimeout: 300_000, noDelay: true }, (request, response) => {
    const { model, bodies } = recording;
    const { method, headers, url } = request;
    const onward = forward(new URL(url, model.url), { method, headers }, (answer) => {
      const chunks = [];
      if (answer.statusCode === 200) bodies.push(chunks);
      answer.on('data', (chunk) => chunks.push(chunk));
      answer.pipe(response.writeHead(answer.statusCode, answer.headers));
    });
    request.pipe(onward.on('error', () => response.destroy()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${server.address().port}/v1`,
    async record(script, work) {
      const model = await ScriptedModel.start(script, { strict: true });
      const bodies = [];
      recording = { model, bodies };
      await work().finally(() => model.close());
      return bodies.map((chunks) => readTokens(Buffer.concat(chunks).toString()));
    },
    close: () => server.close().closeAllConnections(),
  };
}

module.exports = { readTokens, startMeter };
