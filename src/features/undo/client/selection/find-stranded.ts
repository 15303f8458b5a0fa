/** Finds stranded undos: those that are pinned to an earlier worker version which has no workers. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { hasWorkers, pinnedVersionOf } from '../../../../client/deployment/pinned-version';
import { currentVersion } from '../../../../client/deployment/queue';
import type { Version } from '../../../../client/deployment/versions';

/** Returns the version of the first stranded workflow. */
export type StrandedCheck = (
  workflows: readonly (WorkflowExecutionDescription | undefined)[],
) => Promise<Version | undefined>;

/** The check asks the server once per version. */
export function makeStrandedCheck(temporal: Client): StrandedCheck {
  const answers = new Map<string, Promise<boolean>>();
  const isRetired = async (queue: string, version: Version): Promise<boolean> => {
    const current = await currentVersion(temporal, queue);
    const isCurrent = current?.deploymentName === version.deployment && current.buildId === version.buildId;
    return !isCurrent && !(await hasWorkers(temporal, queue, version));
  };
  return async (workflows) => {
    for (const found of workflows) {
      const version = found?.status.name === 'RUNNING' ? pinnedVersionOf(found) : undefined;
      if (found === undefined || version === undefined) continue;
      const key = JSON.stringify([found.taskQueue, version]);
      if (!answers.has(key)) answers.set(key, isRetired(found.taskQueue, version));
      if (await answers.get(key)) return version;
    }
    return undefined;
  };
}
