/** Cadre's Temporal server, with its counters. It syncs each commit to disk. */
const { connect } = require('../../dist/client');
const { parseBilledActions } = require('../billed-actions');
const { sum } = require('../figures');
const { startDurableServer } = require('../peers/children');
const { freePort } = require('../peers/programs');

/**
 * Returns the requests of Cadre's processes as `calls` and `polls`, and the `actions` that Temporal Cloud would bill.
 * `heartbeats` and `describes` are included in `calls`.
 */
async function readCounters(metricsPort) {
  const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
  const actions = sum(Object.values(parseBilledActions(metrics)));
  const counts = { calls: 0, polls: 0, actions, heartbeats: 0, describes: 0 };
  for (const [, labels, value] of metrics.matchAll(/^service_requests\{(.*)\} (\S+)$/gm)) {
    if (!labels.includes('namespace="default"') || !labels.includes('service_name="frontend"')) continue;
    counts[labels.includes('operation="Poll') ? 'polls' : 'calls'] += Number(value);
    if (labels.includes('operation="RecordActivityTaskHeartbeat')) counts.heartbeats += Number(value);
    if (labels.includes('operation="DescribeWorkflowExecution"')) counts.describes += Number(value);
  }
  return counts;
}

/** Throws unless the worker in the process `pid` polls for activities. */
async function checkWorker({ workflowService }, pid) {
  const request = { namespace: 'default', taskQueue: { name: 'cadre' }, taskQueueType: 2 };
  const { pollers } = await workflowService.describeTaskQueue(request);
  if (!pollers.some(({ identity }) => identity.startsWith(`${pid}@`)))
    throw new Error('The worker does not poll for activities');
}

async function startTemporal(folder) {
  const metricsPort = await freePort();
  const { pid, address, version, stop } = await startDurableServer({ folder, metricsPort });
  const client = await connect({ address, namespace: 'default', configured: true }, 20_000);
  return {
    pid,
    port: Number(address.split(':')[1]),
    version,
    readCounters: () => readCounters(metricsPort),
    checkWorker: (worker) => checkWorker(client, worker),
    getWorkflow: (id) => client.workflow.getHandle(id),
    /** Returns the size of the histories of the ended workflows that began between two times. */
    async sumHistoryBytes({ from, to }) {
      let bytes = 0;
      for await (const { startTime, historySize = 0 } of client.workflow.list())
        if (startTime >= from && startTime <= to) bytes += historySize;
      return bytes;
    },
    async stop() {
      await client.connection.close();
      await stop();
    },
  };
}

module.exports = { startTemporal };
