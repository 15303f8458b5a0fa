/** Finds the runs of a selected version that other versions have worked on too. */
import type { Client } from '@temporalio/client';
import type { Version } from '../../../../client/deployment/versions';
import { listBatchRuns } from '../../../../client/listing/select-tasks';
import { formatVersion, readVersions } from '../../../../client/listing/ran-on-version';
import { describeResumes, undoStatusOf } from '../../../../client/task/undo-status';
import { describeWorkflow } from '../../../../client/task/shared-reads';
import { BATCH_WORKFLOW } from '../../../../core/naming/names';
import type { RunToUndo, UndoWarning } from '../../core/selection-undo';

export async function warnOfOtherVersions(
  temporal: Client,
  { id, called = [], jobs = [] }: Pick<RunToUndo, 'id' | 'called' | 'jobs'>,
  selected: Version,
): Promise<UndoWarning[]> {
  const others = new Set<string>();
  for (const part of new Set([id, ...called, ...jobs.map((job) => job.id)]))
    for (const run of await listLastRuns(temporal, part))
      for await (const version of readVersions(temporal, run))
        if (version !== formatVersion(selected)) others.add(version ?? 'workers without a version');
  if (others.size === 0) return [];
  const message = `${id} also ran on ${[...others].sort().join(' and ')}. It is undone as a whole, including that work`;
  return [{ kind: 'otherVersions', run: id, message }];
}

/** Returns the last run of each start of a batch, or of a task and its resumes. */
async function listLastRuns(temporal: Client, id: string): Promise<{ workflowId: string; runId: string }[]> {
  const found = await describeWorkflow(temporal, id);
  if (found === undefined) return [];
  const runs =
    found.type === BATCH_WORKFLOW
      ? await listBatchRuns(temporal, found)
      : [found, ...(await describeResumes(temporal, id)).filter((one) => !undoStatusOf(one))];
  return runs.filter(({ status }) => status.name !== 'CONTINUED_AS_NEW');
}
