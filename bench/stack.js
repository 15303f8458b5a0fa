// The environment of a benchmark: a separate server, one worker and one client, all on this machine.
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { NativeConnection } = require('@temporalio/worker');
const { CadreClient, FileArtifactStore, connect } = require('../dist/client');
const { CadreWorker } = require('../dist/workers');
const { startServer } = require('./peers/children');

/** Starts the environment for `team`, runs `work({ client, version })` and stops everything. */
function withStack(team, work) {
  return withServer({}, async ({ address, version, temporal, folder }) => {
    const connection = await NativeConnection.connect({ address });
    try {
      const artifacts = new FileArtifactStore(join(folder, 'artifacts'));
      const worker = await CadreWorker.create({ ...team, connection, artifacts });
      const client = new CadreClient(temporal, { artifacts });
      return await worker.runUntil(() => work({ client, version }));
    } finally {
      await connection.close();
    }
  });
}

/**
 * Starts a server, runs `work({ address, version, temporal, folder, pid })` and stops the server. `temporal` is a
 * Temporal client. `folder` is deleted with the server. `metricsPort` sets the port for the server's metrics.
 */
async function withServer({ metricsPort }, work) {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-bench-'));
  const flags = metricsPort === undefined ? [] : [`--metrics-port=${metricsPort}`];
  const server = await startServer({ folder, flags });
  const { address, version } = server;
  const temporal = await connect({ address, namespace: 'default', configured: true }, 20_000);
  try {
    return await work({ address, version, temporal, folder, pid: server.pid });
  } finally {
    await temporal.connection.close();
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Longest delay of the server's metrics, in ms, with a margin. */
const METRICS_LAG = 2000;

/** Returns the number of requests to the server's frontend so far, by operation. */
async function requests(metricsPort) {
  const text = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
  const counts = new Map();
  for (const line of text.split('\n')) {
    if (!line.startsWith('service_requests{') || !line.includes('service_name="frontend"')) continue;
    const operation = /operation="([^"]+)"/.exec(line)?.[1];
    counts.set(operation, (counts.get(operation) ?? 0) + Number(line.slice(line.lastIndexOf(' '))));
  }
  return counts;
}

module.exports = { METRICS_LAG, requests, withServer, withStack };
