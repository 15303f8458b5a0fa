/**
 * Calls to a cadre whose workers are serverless functions. Perhaps none is running. Temporal invokes a function for
 * tasks and updates, but not for queries. This file wakes a function for a query, and defines how long it may
 * take to answer.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { taskQueue } from '../../core/naming/names';
import { GRPC_STATUS, hasStatus } from '../connection/grpc-status';
import { currentVersion } from './queue';

/** Time limit in ms for a call that has to start a function first. */
const START_LIMIT = 30_000;
/** Update that no workflow handles. The worker rejects it, and the history does not contain it. */
const WAKE_UPDATE = 'wake';
/** Interval in ms between queries that the server refuses. */
const QUERY_INTERVAL = 250;

/**
 * Returns true if Temporal invokes functions for the new tasks of `cadre`. Returns false if the server does
 * not report it.
 */
export async function isServerless(client: Client, cadre: string): Promise<boolean> {
  try {
    const deploymentVersion = await currentVersion(client, taskQueue(cadre));
    return deploymentVersion ? await hasFunction(client, deploymentVersion) : false;
  } catch {
    return false;
  }
}

/**
 * Returns true if Temporal invokes a function for the tasks of a version. Returns false if the server does
 * not report it.
 */
export async function hasFunction(
  { workflowService, options: { namespace } }: Client,
  deploymentVersion: temporal.api.deployment.v1.IWorkerDeploymentVersion,
): Promise<boolean> {
  try {
    const described = await workflowService.describeWorkerDeploymentVersion({ namespace, deploymentVersion });
    const groups = described.workerDeploymentVersionInfo?.computeConfig?.scalingGroups ?? {};
    return Object.keys(groups).length > 0;
  } catch {
    return false;
  }
}

/**
 * Returns the deadline for an answer of `cadre`, in ms since 1970. It is `limit` ms from now, or later if a
 * function has to start.
 */
export async function answerBy(client: Client, cadre: string, limit: number): Promise<number> {
  return Date.now() + ((await isServerless(client, cadre)) ? Math.max(limit, START_LIMIT) : limit);
}

/**
 * Runs `query`, which asks the workflow `id` of `cadre`. The time limit is `limit` ms, or longer if a
 * function has to start.
 */
export async function queryAwake<Answer>(
  client: Client,
  { cadre, id }: { readonly cadre: string; readonly id: string },
  limit: number,
  query: () => Promise<Answer>,
): Promise<Answer> {
  if (!(await isServerless(client, cadre))) return queryUntil(client, Date.now() + limit, query);
  const wake = (): Promise<unknown> => client.workflow.getHandle(id).executeUpdate(WAKE_UPDATE);
  const over = new AbortController();
  void client.withAbortSignal(over.signal, wake).catch(() => undefined);
  try {
    return await queryUntil(client, Date.now() + Math.max(limit, START_LIMIT), query);
  } finally {
    over.abort();
  }
}

/** After workflow tasks have timed out on a busy worker, the server refuses queries until one completes. */
async function queryUntil<Answer>(
  client: Client,
  deadline: number,
  query: () => Promise<Answer>,
): Promise<Answer> {
  for (;;) {
    try {
      return await client.withDeadline(deadline, query);
    } catch (error) {
      if (!hasStatus(error, GRPC_STATUS.failedPrecondition) || Date.now() + QUERY_INTERVAL >= deadline)
        throw error;
    }
    await delay(QUERY_INTERVAL);
  }
}
