import { Client, Connection } from '@temporalio/client';
import { serveTasks } from '../../../delegates/serve.js';

const client = new Client({
  connection: await Connection.connect({ address: process.env.TEMPORAL_ADDRESS }),
});

serveTasks((id, job) =>
  client.workflow.execute('workload', { workflowId: id, taskQueue: 'cadre', args: [job] }),
);
