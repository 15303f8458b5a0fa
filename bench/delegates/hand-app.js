const { Client, Connection } = require('@temporalio/client');
const { serveTasks } = require('./serve');

async function main() {
  const connection = await Connection.connect({ address: process.env.TEMPORAL_ADDRESS });
  const client = new Client({ connection });
  serveTasks((id) => client.workflow.execute('trip', { workflowId: id, taskQueue: 'cadre', args: [id] }));
}

void main();
