// Runs a batch of a million rows, and measures whether it becomes slower or needs more memory with the number of rows, and how
// long its workflow histories are. This process is the client, which reads all results.
const { fork } = require('node:child_process');
const { once } = require('node:events');
const { join } = require('node:path');
const { CadreClient, FileArtifactStore } = require('../dist/client');
const { printTable } = require('./measure');
const { usage } = require('./peers/accounting');
const { withServer } = require('./stack');

const PARTS = 10;
const AT_ONCE = 100;

async function run({ quick }) {
  const count = quick ? 100_000 : 1_000_000;
  return withServer({}, async ({ address, temporal, folder }) => {
    const artifacts = new FileArtifactStore(join(folder, 'artifacts'));
    const worker = await startWorker(address, artifacts.folder);
    const client = new CadreClient(temporal, { artifacts });
    const memory = () => ({
      worker: usage({ worker: [worker.pid] }).memory.worker / 1024,
      client: process.resourceUsage().maxRSS / 1024,
    });
    const stored = performance.now();
    const batch = await client.batch({ task: 'short', rows: rows(count), atOnce: AT_ONCE, id: 'growth' });
    let since = performance.now();
    const storing = (since - stored) / 1000;
    const parts = [{ rows: 0, perSecond: 0, ...memory() }];
    let completed = 0;
    for await (const { kind } of batch) {
      if (kind !== 'completed') throw new Error(`Row ${completed + 1} has failed`);
      completed += 1;
      if (completed % (count / PARTS) !== 0) continue;
      const now = performance.now();
      parts.push({ rows: completed, perSecond: count / PARTS / ((now - since) / 1000), ...memory() });
      since = now;
    }
    await temporal.workflow.getHandle(batch.id).result();
    const histories = [];
    for await (const { historyLength, historySize } of temporal.workflow.list({
      query: `WorkflowId = '${batch.id}'`,
    }))
      histories.push({ events: historyLength, bytes: historySize });
    await stop(worker);
    printTable([
      ['rows', 'rows / s', 'peak memory, MiB: worker', 'client'],
      ...parts.map((part) => [part.rows, ...[part.perSecond, part.worker, part.client].map(Math.round)]),
    ]);
    printTable([
      ['workflow run', 'events', 'KiB'],
      ...histories.map(({ events, bytes }, index) => [
        histories.length - index,
        events,
        Math.round(bytes / 1024),
      ]),
    ]);
    return { count, atOnce: AT_ONCE, storing, parts, histories };
  });
}

async function startWorker(address, folder) {
  const worker = fork(join(__dirname, 'batch-worker.js'), [address, folder]);
  await once(worker, 'message');
  return worker;
}

async function stop(worker) {
  worker.kill('SIGTERM');
  await once(worker, 'exit');
}

function* rows(count) {
  for (let n = 0; n < count; n += 1) yield { text: 'a small row', n };
}

module.exports = { run };
