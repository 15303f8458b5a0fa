/** The web server of every system, as a program for `Workers` in peers/children.js. */
const { once } = require('node:events');
const { createServer } = require('node:http');
const { buffer } = require('node:stream/consumers');

/** The benchmark's settings for this program: `port`, and `interval` for DBOS. */
const settings = JSON.parse(process.argv[2]);

async function respond(handle, incoming, outgoing) {
  const { method, headers } = incoming;
  const url = new URL(incoming.url, `http://127.0.0.1:${settings.port}`);
  const body = method === 'POST' ? await buffer(incoming) : undefined;
  const response = await handle(new Request(url, { method, headers, body }), url.pathname);
  outgoing.writeHead(response.status, Object.fromEntries(response.headers));
  for await (const chunk of response.body ?? []) outgoing.write(chunk);
  outgoing.end();
}

/** Passes each request to `handle(request, path)`, which returns a `Response`. Runs `afterListen` before it is ready. */
async function serve(handle, afterListen) {
  process.once('disconnect', () => process.exit());
  const server = createServer({ keepAliveTimeout: 300_000, noDelay: true }, (incoming, outgoing) => {
    respond(handle, incoming, outgoing).catch((error) => {
      console.error(error);
      outgoing.destroy();
    });
  });
  await once(server.listen(settings.port, '127.0.0.1'), 'listening');
  await afterListen?.();
  process.send('ready');
}

module.exports = { serve, settings };
