import type { Client } from '@temporalio/client';
import type { Version } from '../deployment/versions';
import { readHistory } from '../history/history-reader';

/**
 * Returns true if a worker of the version has completed a workflow task of the run, or of a run that it continues. The
 * server's list would not do: it names the latest version, even one to which a task was only assigned.
 */
export async function ranOnVersion(
  client: Client,
  { workflowId, runId }: { readonly workflowId: string; readonly runId: string },
  { deployment, buildId }: Version,
): Promise<boolean> {
  for await (const { event } of readHistory(client, workflowId, { lastRunId: runId })) {
    const { deploymentVersion, workerDeploymentVersion } = event.workflowTaskCompletedEventAttributes ?? {};
    // Older servers record only the text.
    const isSame = deploymentVersion
      ? deploymentVersion.deploymentName === deployment && deploymentVersion.buildId === buildId
      : workerDeploymentVersion === `${deployment}.${buildId}`;
    if (isSame) return true;
  }
  return false;
}
