/** Retries the waiting compensations of a run by the rules of `cadre retry`, if possible on the current version. */
import type { WorkflowExecutionDescription } from '@temporalio/client';
import { hasWorkers, pinnedVersionOf } from '../../../client/deployment/pinned-version';
import { failureInfo } from '../../../core/errors/failure-info';
import { readRunningTask } from '../client/read-running-task';
import { retryTarget } from '../client/retry-target';
import { findWaitingUndos, listStranded, listWaitingTasks } from '../client/selection/find-waits';
import { describeWorkflow } from '../../../client/task/shared-reads';
import type { RunToUndo } from '../core/selection-undo';
import { moveUndo } from './move-undo';
import type { UndoWorker } from './undo-worker';

const NOTE = 'The undo was repeated';
/** Time in ms within which the worker of a waiting undo must accept the retry. */
const ANSWER_TIME_LIMIT = 30_000;

/** Returns the reasons why the undo was not moved or retried. They have no ids and no content of a task. */
export async function retryUndo(worker: UndoWorker, run: RunToUndo): Promise<string | undefined> {
  const { temporal } = worker;
  const obstacles = new Set<string | undefined>();
  const attempt = async (
    id: string,
    action: (found: WorkflowExecutionDescription) => Promise<void>,
  ): Promise<void> => {
    try {
      const found = await describeWorkflow(temporal, id);
      if (found?.status.name === 'RUNNING') await action(found);
    } catch (error) {
      // One run must not stop the others.
      obstacles.add(`The retry has failed (${failureInfo(error).type}). Repeat the command`);
    }
  };
  const move = async (found: WorkflowExecutionDescription): Promise<void> =>
    void obstacles.add(await moveUndo(worker, found));
  const moveAndRetry = async (found: WorkflowExecutionDescription): Promise<void> => {
    const stays = await moveUndo(worker, found);
    obstacles.add(stays);
    const version = stays === undefined ? undefined : pinnedVersionOf(found);
    if (version === undefined || (await hasWorkers(temporal, found.taskQueue, version)))
      await retryTask(worker, found.workflowId);
    else obstacles.add(`A retry needs a worker of ${version.buildId}`);
  };
  for await (const id of listStranded(temporal, run)) await attempt(id, move);
  for (const { callers } of await findWaitingUndos(temporal, run))
    for (const id of callers) await attempt(id, move);
  for await (const id of listWaitingTasks(temporal, run)) await attempt(id, moveAndRetry);
  return [...obstacles].filter(Boolean).join('. ') || undefined;
}

async function retryTask(worker: UndoWorker, id: string): Promise<void> {
  const { temporal } = worker;
  const { firstRunId = '', waits = [] } = (await readRunningTask(temporal, id)) ?? {};
  for (const { step, id: wait } of waits) {
    if (wait === undefined) continue;
    await temporal.withDeadline(Date.now() + ANSWER_TIME_LIMIT, () =>
      retryTarget(worker, { id, firstRunId, wait: { step, id: wait } }, NOTE),
    );
  }
}
