/** Restate with its default settings, one worker, and calls through its ingress client. See ../README.md. */
const { fork } = require('node:child_process');
const { once } = require('node:events');
const { join } = require('node:path');
const { Opts, connect } = require('@restatedev/restate-sdk-clients');
const { drive } = require('../driver');
const { freePort, start, versionOf } = require('../programs');
const { inLanes } = require('../work');

drive(async ({ folder }) => {
  const server = await startServer(folder);
  const worker = fork(require.resolve('./worker'), { env: { ...process.env, RESTATE_LOGGING: 'ERROR' } });
  const [port] = await once(worker, 'message');
  await post(`${server.admin}/deployments`, { uri: `http://127.0.0.1:${port}` });
  const service = connect({ url: server.ingress }).serviceClient({ name: 'bench' });
  const call = (handler, id, input) => service[handler](input, Opts.from({ idempotencyKey: id }));
  return {
    versions: `Restate ${versionOf('restate', '@restatedev/restate-server')} with SDK ${versionOf('restate', '@restatedev/restate-sdk')}`,
    tasks: { one: (id, input) => call('one', id, input), three: (id, input) => call('three', id, input) },
    lists: {
      lanes: ({ id, model, rows, atOnce }) =>
        inLanes(rows, atOnce, (part, lane) => call('sequence', `${id}-${lane}`, { model, rows: part })),
      waves: ({ id, ...list }) => call('waves', id, list),
    },
    async stop() {
      worker.kill();
      await server.stop();
    },
  };
});

/**
 * Starts the server with default settings except for its ports, folder and telemetry. Returns
 * `{ pid, ingress, admin, stop() }`, with the URLs of the ingress and the admin API.
 */
async function startServer(folder) {
  const [fabric, ingress, admin] = [await freePort(), await freePort(), await freePort()];
  const binary = require.resolve(
    `@restatedev/restate-server-${process.platform}-${process.arch}/bin/restate-server`,
  );
  const args = ['--no-logo', '--listen-mode=tcp', '--bind-ip=127.0.0.1', '--node-name=bench'];
  const url = (port) => `http://127.0.0.1:${port}`;
  const { pid, stop } = await start(binary, args, {
    cwd: folder,
    env: {
      ...process.env,
      RESTATE_BASE_DIR: join(folder, 'restate-data'),
      RESTATE_BIND_PORT: String(fabric),
      RESTATE_INGRESS__BIND_PORT: String(ingress),
      RESTATE_ADMIN__BIND_PORT: String(admin),
      RESTATE_DISABLE_TELEMETRY: 'true',
      RESTATE_LOG_FILTER: 'warn',
      DO_NOT_TRACK: '1',
    },
    ready: async () => {
      await get(`${url(admin)}/health`);
      await get(`${url(ingress)}/restate/health`);
    },
  });
  return { pid, stop, ingress: url(ingress), admin: url(admin) };
}

async function get(url) {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  return response;
}

async function post(url, body) {
  const headers = { 'content-type': 'application/json', accept: 'application/json' };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url}: ${response.status} ${text}`);
  return JSON.parse(text);
}
