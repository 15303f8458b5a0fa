/** A worker without Cadre, but with its SDK and its settings. The first start writes the workflow bundle. */
const { existsSync, writeFileSync } = require('node:fs');
const {
  DefaultLogger,
  NativeConnection,
  Runtime,
  Worker,
  bundleWorkflowCode,
} = require('@temporalio/worker');
const { TUNED } = require('../peers/temporal/settings');
const { activities, createTable } = require('./hand-activities');

async function main() {
  const codePath = 'workflow-bundle.js';
  const logger = new DefaultLogger('ERROR');
  if (!existsSync(codePath)) {
    const { code } = await bundleWorkflowCode({ workflowsPath: require.resolve('./hand-workflows'), logger });
    writeFileSync(codePath, code);
  }
  await createTable();
  Runtime.install({ logger });
  const worker = await Worker.create({
    ...TUNED,
    connection: await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS }),
    taskQueue: 'cadre',
    workflowBundle: { codePath },
    activities,
  });
  await worker.run();
  process.exit(0);
}

void main();
