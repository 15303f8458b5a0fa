/** Finds the undo of a task or batch. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { RESUMES, UNDO_MEMO, resumeId } from '../../core/naming/names';
import type { UndoStatus } from '../../core/saga/take-back';
import { describeWorkflow } from './shared-reads';

/** Returns the workflows `ID.resume`, `ID.resume.resume` and so on, as far as they exist. */
export async function describeResumes(client: Client, id: string): Promise<WorkflowExecutionDescription[]> {
  const next = await describeWorkflow(client, resumeId(id));
  return next === undefined ? [] : [next, ...(await describeResumes(client, next.workflowId))];
}

/** Returns undefined if the workflow is not an undo. A worker of an earlier version ends an undo as failed. */
export function undoStatusOf({
  memo,
  status,
}: {
  readonly memo?: Record<string, unknown> | undefined;
  readonly status: { readonly name: string };
}): UndoStatus | undefined {
  if (memo?.[UNDO_MEMO] !== true) return undefined;
  return status.name === 'COMPLETED' || status.name === 'FAILED' ? 'done' : 'running';
}

/** Returns true if `resume` belongs to an earlier task with the same id, which has expired or was reset. */
export function resumesEarlierRun(resume: WorkflowExecutionDescription | undefined, runId: string): boolean {
  const resumed = resume?.memo?.[RESUMES];
  return Boolean(resumed) && resumed !== runId;
}

/** Returns the last workflow that undoes `id`, or undefined if its undo was never requested. */
export async function findUndo(
  client: Client,
  id: string,
): Promise<{ readonly id: string; readonly status: UndoStatus } | undefined> {
  const resumes = await describeResumes(client, id);
  const task = resumes[0] && (await describeWorkflow(client, id));
  const last = task && resumesEarlierRun(resumes[0], task.runId) ? undefined : resumes.at(-1);
  const status = last && undoStatusOf(last);
  return last && status && { id: last.workflowId, status };
}
