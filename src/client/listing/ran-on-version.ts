import type { Client } from '@temporalio/client';
import type { Version } from '../deployment/versions';
import { readHistory } from '../event-log/history-reader';

type Run = { readonly workflowId: string; readonly runId: string };

/**
 * Returns true if a worker of the version has completed a workflow task of the run, or of a run that it continues. The
 * server's list would not do: it names the latest version, even one to which a task was only assigned.
 */
export async function ranOnVersion(client: Client, run: Run, version: Version): Promise<boolean> {
  for await (const one of readVersions(client, run)) if (one === formatVersion(version)) return true;
  return false;
}

/** Yields the version of each completed workflow task, or undefined if its worker had none. */
export async function* readVersions(
  client: Client,
  { workflowId, runId }: Run,
): AsyncGenerator<string | undefined> {
  for await (const { event } of readHistory(client, workflowId, { lastRunId: runId })) {
    if (!event.workflowTaskCompletedEventAttributes) continue;
    const { deploymentVersion: version, workerDeploymentVersion } =
      event.workflowTaskCompletedEventAttributes;
    // Older servers record only the text.
    yield version?.buildId
      ? `${version.deploymentName}.${version.buildId}`
      : workerDeploymentVersion || undefined;
  }
}

export function formatVersion({ deployment, buildId }: Version): string {
  return `${deployment}.${buildId}`;
}
