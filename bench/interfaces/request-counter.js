/** A proxy for the Temporal server that counts gRPC requests at once. The server's metrics are a second behind. */
const { once } = require('node:events');
const { connect, createServer } = require('node:net');

/** The layout of HTTP/2. A request begins with a frame of the type `HEADERS`. */
const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
const HEADERS = 1;

function watchRequests(socket, onRequest) {
  let skipped = PREFACE_BYTES;
  let rest = Buffer.alloc(0);
  socket.on('data', (chunk) => {
    const bytes = Buffer.concat([rest, chunk]);
    let at = skipped;
    for (; at + FRAME_HEADER_BYTES <= bytes.length; at += FRAME_HEADER_BYTES + bytes.readUIntBE(at, 3))
      if (bytes[at + 3] === HEADERS) onRequest();
    skipped = Math.max(0, at - bytes.length);
    rest = bytes.subarray(at);
  });
}

/** Returns the proxy's `port`, its `count` so far, and `stop()`. */
async function startRequestCounter(port) {
  const server = createServer({ noDelay: true }, (socket) => {
    const target = connect({ host: '127.0.0.1', port, noDelay: true });
    watchRequests(socket, () => (counter.count += 1));
    socket.on('error', () => target.destroy()).pipe(target);
    target.on('error', () => socket.destroy()).pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const counter = { port: server.address().port, count: 0, stop: () => void server.close() };
  return counter;
}

module.exports = { startRequestCounter };
