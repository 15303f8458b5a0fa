/** A real S3 server behind a proxy that delays and counts each request. */
const { once } = require('node:events');
const { mkdtempSync, rmSync } = require('node:fs');
const { Agent, createServer, request: forward } = require('node:http');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const s3 = require('../../examples/fleet/s3-server');

const DELAY = 30;

/**
 * Runs `work({ variables, take })`. `variables` point Cadre at the bucket. `take()` returns the `reads` and `writes`
 * since its last call. Each request other than GET and HEAD is a write. `delay` is in ms.
 * `onRequest` receives each request.
 */
async function withBucket(work, delay = DELAY, onRequest) {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-bench-s3-'));
  const port = await s3.freePort();
  const server = s3.spawnS3({ program: s3.installS3(console.error), port, folder });
  const ended = once(server, 'exit');
  // The server is in its own process group, so Ctrl-C does not reach it.
  const kill = () => server.kill('SIGKILL');
  process.once('exit', kill);
  const agent = new Agent({ keepAlive: true });
  let counts = { reads: 0, writes: 0 };
  const proxy = createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
    const { method, headers, url: path } = request;
    counts[method === 'GET' || method === 'HEAD' ? 'reads' : 'writes'] += 1;
    onRequest?.(request);
    setTimeout(() => {
      const onward = forward({ host: '127.0.0.1', port, agent, method, headers, path }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode, answer.headers)),
      );
      request.pipe(onward.on('error', () => response.destroy()));
    }, delay);
  });
  const take = () => {
    const taken = counts;
    counts = { reads: 0, writes: 0 };
    return taken;
  };
  try {
    await s3.isServing(server, port);
    await once(proxy.listen({ port: 0, host: '127.0.0.1', backlog: 4096 }), 'listening');
    const variables = {
      CADRE_ARTIFACTS: `s3://${s3.BUCKET}/bench?endpoint=http://127.0.0.1:${proxy.address().port}`,
      AWS_ACCESS_KEY_ID: s3.CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: s3.CREDENTIALS.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: 'true',
    };
    return await work({ variables, take });
  } finally {
    proxy.close().closeAllConnections();
    agent.destroy();
    kill();
    await ended;
    rmSync(folder, { recursive: true, force: true });
  }
}

module.exports = { withBucket };
