/** Counts the steps of a completed undo as its preview does: a map by the steps of its rows, and a job by its own. */
import type { Client } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { waitForResult } from '../../../client/event-log/waiting-reader';
import { lastState } from '../../../client/task/last-state';
import { describeResumes, undoStatusOf } from '../../../client/task/undo-status';
import { callStep, isDiscarded } from '../../../core/delegation/call-tree';
import { mapBatchId } from '../../../core/delegation/map';
import { resumeId } from '../../../core/naming/names';
import { type TaskState, rootOfStep } from '../../../core/event-log/state';
import { type UndoResult, countUndone } from '../../../core/saga/take-back';
import { jobOfStep } from '../core/job-of-step';
import { listResultCompensations } from '../../../core/task/replacement';

/** `undo`: the id of the workflow that has undone a task. */
export async function countUndoneSteps(temporal: Client, undo: string): Promise<UndoResult> {
  const state = await lastState(temporal, undo);
  let { undone, skipped } = countUndone(state);
  for (const { step, kind } of listResultCompensations(state)) {
    const inner =
      kind === 'undone' && !isDiscarded(state, step) ? await countInner(temporal, state, step) : undefined;
    if (inner === undefined) continue;
    undone += inner.undone - 1;
    skipped += inner.skipped;
  }
  return { undone, skipped };
}

/** Returns undefined unless the step is a map or has started a job, and that has a completed undo. */
async function countInner(temporal: Client, state: TaskState, step: string): Promise<UndoResult | undefined> {
  const map = callStep(state, step)?.map;
  if (map !== undefined) {
    const id = resumeId(mapBatchId(map, { root: rootOfStep(state, step), step }));
    const found = await temporal.workflow.getHandle(id).describe().catch(unlessNotFound);
    return found?.status.name === 'COMPLETED'
      ? ((await waitForResult(temporal, id)) as UndoResult)
      : undefined;
  }
  const job = jobOfStep(state, step);
  const last = job === undefined ? undefined : (await describeResumes(temporal, job)).at(-1);
  return last && undoStatusOf(last) === 'done' ? countUndoneSteps(temporal, last.workflowId) : undefined;
}
