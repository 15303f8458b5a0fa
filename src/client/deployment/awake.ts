/** Detects a team whose workers are serverless functions, and defines how long it may take to answer. */
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { taskQueue } from '../../core/naming/names';
import { currentVersion } from './queue';

/** Time limit in ms for a call that has to start a function first. */
const START_LIMIT = 30_000;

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
