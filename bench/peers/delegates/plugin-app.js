import { Client, Connection } from '@temporalio/client';
import { serveTasks } from '../../delegates/serve.js';

const client = new Client({
  connection: await Connection.connect({ address: process.env.TEMPORAL_ADDRESS }),
});

serveTasks((id) => client.workflow.execute('trip', { workflowId: id, taskQueue: 'cadre', args: [id] }));
