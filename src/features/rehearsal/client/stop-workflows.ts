/** Ends the workflows of private teams. They have no worker once the command has ended. */
import { TemporalBudgets } from '../../../client/budget/budgets';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { livePollers } from '../../../client/deployment/queue';
import { taskAccount } from '../../../core/budget/budget';
import { breakersQueue, budgetId, taskQueue } from '../../../core/naming/names';
import { ClosedAccounts } from '../../../storage/closed-accounts';
import type { BatchClient } from '../../batch/client/batch-index';
import { openBatch } from '../../batch/client/start-batch';
import { describeRun, listRuns } from '../../../client/workflow-runs';
import { REHEARSAL_PREFIX, RehearsalRecords } from './rehearsal-records';

const RUNNING = 'ExecutionStatus = "Running"';

/** Returns true if a process works on the rehearsal. */
export async function isRunning(client: BatchClient, id: string): Promise<boolean> {
  return (await isOpen(client, id)) && (await livePollers(client.temporal, taskQueue(id))).length > 0;
}

/** Ends the workflows of a rehearsal without a worker. The next run continues with the stored budget account. */
export async function stopWorkflows(client: BatchClient, id: string): Promise<void> {
  const { temporal, artifacts } = client;
  const terminate = (workflow: string): Promise<unknown> =>
    temporal.workflow.getHandle(workflow).terminate('The rehearsal has stopped').catch(unlessNotFound);
  const batch = await openBatch(client, id);
  const account = batch && taskAccount(batch.root);
  if (account !== undefined && (await isOpen(client, budgetId(id, account)))) {
    const state = await new TemporalBudgets(temporal, id, artifacts).state(account);
    await new ClosedAccounts(artifacts, temporal.options.namespace, id).write({ at: Date.now(), state });
    await terminate(budgetId(id, account));
  }
  // A provider's rate limit starts a throttle.
  for (const queue of [taskQueue(id), breakersQueue(id)])
    for (const run of await listRuns(temporal, queue, RUNNING)) await terminate(run.id);
  await terminate(id);
}

/** Ends the workflows that killed rehearsals of the team have left. */
export async function stopAbandoned(client: BatchClient): Promise<void> {
  const { workflowService, options } = client.temporal;
  const query = `WorkflowId STARTS_WITH "${REHEARSAL_PREFIX}" AND ${RUNNING}`;
  const { executions } = await workflowService.listWorkflowExecutions({
    namespace: options.namespace,
    query,
  });
  for (const id of new Set(executions.map((run) => run.taskQueue ?? ''))) {
    const hasWorker = (await livePollers(client.temporal, id)).length > 0;
    if (!hasWorker && (await new RehearsalRecords(client).readPlan(id))) await stopWorkflows(client, id);
  }
}

async function isOpen({ temporal }: BatchClient, id: string): Promise<boolean> {
  const run = await describeRun(temporal, id);
  return run !== undefined && run.endedAt === undefined;
}
