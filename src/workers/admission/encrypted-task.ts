import type { Client } from '@temporalio/client';
import { hasEncoding } from '../../client/extensions/payload-codec';
import { ENCRYPTED } from '../../client/extensions/unreadable-payload';
import { NOT_A_SERVICE } from '../../client/listing/listed';
import { taskQueue } from '../../core/naming/names';

/** Returns true if the team's latest task is encrypted. Returns false if the server does not list it. */
export async function hasEncryptedTask(client: Client, cadre: string): Promise<boolean> {
  const listed = await client.workflowService
    .listWorkflowExecutions({
      namespace: client.options.namespace,
      query: `TaskQueue = "${taskQueue(cadre)}" AND ${NOT_A_SERVICE}`,
      pageSize: 1,
    })
    .catch(() => undefined);
  const memo = Object.values(listed?.executions[0]?.memo?.fields ?? {});
  return memo.some((payload) => hasEncoding(payload, ENCRYPTED));
}
