/**
 * Temporal's SDK without Cadre. Server, client and worker have Cadre's settings, or their defaults in the variant
 * `defaults`.
 */
const { writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { Client, Connection } = require('@temporalio/client');
const { DefaultLogger, bundleWorkflowCode } = require('@temporalio/worker');
const { connect } = require('../../../dist/client');
const { Workers, startDurableServer } = require('../children');
const { drive } = require('../driver');

const taskQueue = 'bench';

drive(async ({ folder, variant }) => {
  const tuned = variant !== 'defaults';
  const server = await startDurableServer({ folder, variant });
  const { address } = server;
  const codePath = join(folder, 'bundle.js');
  const logger = new DefaultLogger('WARN');
  const { code } = await bundleWorkflowCode({ workflowsPath: require.resolve('./workflows'), logger });
  writeFileSync(codePath, code);
  const workers = new Workers(require.resolve('./worker'), { address, codePath, taskQueue, tuned });
  await workers.add();
  const client = tuned
    ? await connect({ address, namespace: 'default', configured: true }, 20_000)
    : new Client({ connection: await Connection.connect({ address }) });
  const task = (type) => (workflowId, input) =>
    client.workflow.execute(type, { taskQueue, workflowId, args: [input] });
  return {
    versions: `Temporal server ${server.version}`,
    tasks: { one: task('one'), three: task('three'), local: task('local') },
    async stop() {
      await workers.stop();
      await client.connection.close();
      await server.stop();
    },
  };
});
