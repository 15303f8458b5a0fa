const { once } = require('node:events');
const { connect, createServer } = require('node:net');
const { setTimeout: delay } = require('node:timers/promises');

/** Starts a proxy for a local port, and returns `{ port, delay, close() }`. Set `delay` to add ms to each round trip. */
async function startLink(target) {
  const link = { delay: 0 };
  const forward = (from, to) => {
    let last = Promise.resolve();
    const later = (work) => {
      const due = link.delay > 0 ? delay(link.delay / 2) : undefined;
      last = last.then(() => due).then(work);
    };
    from.on('data', (data) => later(() => to.write(data)));
    from.on('close', () => later(() => to.destroy()));
    // `close` follows each error.
    from.on('error', () => undefined);
  };
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: target, host: '127.0.0.1', noDelay: true });
    forward(near, far);
    forward(far, near);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return Object.assign(link, { port: server.address().port, close: () => server.close() });
}

module.exports = { startLink };
