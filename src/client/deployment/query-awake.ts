/**
 * Sends all of Cadre's queries. Temporal invokes a serverless function for tasks and updates, but not for
 * queries, so a team that has scaled to zero would not answer a direct one.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { pause } from '../../util/waiting';
import { GRPC_STATUS, hasStatus } from '../connection/grpc-status';
import { hasFunction } from './awake';
import { pinnedVersionOf } from './pinned-version';
import { sendProbe } from './probe';
import { currentVersion } from './queue';
import type { Version } from './versions';

/** Query that every worker of the SDK answers. It has no effect on the workflow. */
export const METADATA_QUERY = '__temporal_workflow_metadata';
/** Time in ms until the first wake-up. A running worker usually answers sooner, which saves the requests. */
const WAKE_AFTER = 250;
/** Interval in ms between wake-ups. An invocation can end before the query reaches it. */
const WAKE_INTERVAL = 5000;
/** Interval in ms between queries that the server refuses. */
const QUERY_INTERVAL = 250;

/** Sends the query `name` to the workflow `id`, and wakes its function if needed. The caller sets the deadline. */
export async function queryAwake<Answer>(
  client: Client,
  id: string,
  name: string,
  { runId, args = [] }: { readonly runId?: string; readonly args?: unknown[] } = {},
): Promise<Answer> {
  const over = new AbortController();
  void keepAwake(client, id, over.signal);
  try {
    return await client.workflow.getHandle(id, runId).query<Answer, unknown[]>(name, ...args);
  } finally {
    over.abort();
  }
}

/**
 * Repeats {@link queryAwake} until `deadline` (ms since 1970) while the server refuses it. After workflow tasks
 * have timed out on a busy worker, the server refuses queries until one completes.
 */
export async function queryUntil<Answer>(
  client: Client,
  id: string,
  name: string,
  deadline: number,
): Promise<Answer> {
  for (;;) {
    try {
      return await client.withDeadline(deadline, () => queryAwake<Answer>(client, id, name));
    } catch (error) {
      if (!hasStatus(error, GRPC_STATUS.failedPrecondition) || Date.now() + QUERY_INTERVAL >= deadline)
        throw error;
    }
    await delay(QUERY_INTERVAL);
  }
}

/** Never rejects, because the query reports the server's errors. */
async function keepAwake(client: Client, id: string, signal: AbortSignal): Promise<void> {
  // The SDK adds a listener for each call and removes none.
  setMaxListeners(0, signal);
  await pause(WAKE_AFTER, signal);
  while (!signal.aborted) {
    await client.withAbortSignal(signal, () => wakeFunction(client, id, signal)).catch(() => undefined);
    await pause(WAKE_INTERVAL, signal);
  }
}

/**
 * Starts a probe, which is a separate workflow. Do not send an update to `id` instead: if a worker rejects an
 * update while a query waits, it can lose the workflow's next signal or update (SDK 1.28, Temporal 1.31).
 */
async function wakeFunction(client: Client, id: string, signal: AbortSignal): Promise<void> {
  const workflow = await client.workflow.getHandle(id).describe();
  // A pending workflow task already invokes a function.
  if (workflow.raw.pendingWorkflowTask) return;
  const { taskQueue } = workflow;
  const version = pinnedVersionOf(workflow) ?? (await readCurrentVersion(client, taskQueue));
  if (version === undefined) return;
  const isFunction = await hasFunction(client, {
    deploymentName: version.deployment,
    buildId: version.buildId,
  });
  if (isFunction && !signal.aborted) await sendProbe(client, version, { name: taskQueue, kind: 'workflow' });
}

async function readCurrentVersion(client: Client, queue: string): Promise<Version | undefined> {
  const { deploymentName, buildId } = (await currentVersion(client, queue)) ?? {};
  return deploymentName && buildId ? { deployment: deploymentName, buildId } : undefined;
}
