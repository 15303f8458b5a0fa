/** Undoes a completed task, turn or batch by its id. */
import type { WorkflowExecutionDescription } from '@temporalio/client';
import type { TaskSource } from '../../../client/task/task-source';
import { CadreError } from '../../../core/errors/failures';
import {
  BATCH_WORKFLOW,
  SERVICE_WORKFLOWS,
  UNDO_BATCH_WORKFLOW,
  originalId,
} from '../../../core/naming/names';
import { parseRowId } from '../../../core/task/rows';
import { idFolder } from '../../../storage/owner-folder';
import { inputOfRun } from '../../batch/client/batch-workflow';
import type { UndoPreview } from '../core/preview';
import { previewBatch, undoBatch, previewRows } from './batch-undo';
import type { PreviewSource } from './preview-source';
import { undoRefused } from './refusal';
import { checkEffects, previewTask, undoTask } from './task-undo';
import { BatchIndex } from '../../batch/client/batch-index';
import { describeWorkflow } from '../../../client/task/shared-reads';

/** Throws TaskNotFound, UndoRefused. */
export async function previewUndo(source: PreviewSource, id: string): Promise<UndoPreview> {
  const found = await describeTarget(source, id);
  if (found.type === BATCH_WORKFLOW) return previewBatch(source, found);
  return previewTask(source, found, async (batch) => {
    const known = await new BatchIndex({ ...source, cadre: found.taskQueue }).byId(batch);
    return known && previewRows(source, { id: batch, batch: known.input });
  });
}

/** Returns the id of the workflow that undoes `id`. `shownRun` must be the last run of a batch. Throws TaskNotFound, UndoRefused. */
export async function undo(source: TaskSource, id: string, shownRun?: string): Promise<string> {
  const found = await describeTarget(source, id);
  return found.type === BATCH_WORKFLOW ? undoBatch(source, found, shownRun) : undoTask(source, found);
}

/** Checks that the task `id` has more to undo than files, which an edit restores anyway. Throws TaskNotFound, UndoRefused. */
export async function checkEffectsUndo(source: TaskSource, id: string): Promise<void> {
  await checkEffects(source, await describeTarget(source, id));
}

async function describeTarget(source: TaskSource, id: string): Promise<WorkflowExecutionDescription> {
  const { temporal, artifacts } = source;
  const batch = parseRowId(originalId(id))?.batch;
  if (batch !== undefined && (await inputOfRun(temporal, batch)) !== undefined)
    throw undoRefused(id, `it is a row. To undo all rows, run \`cadre undo ${batch}\``);
  const found = await describeWorkflow(temporal, id);
  if (found?.type === UNDO_BATCH_WORKFLOW) return describeTarget(source, originalId(id));
  if (found !== undefined && SERVICE_WORKFLOWS.includes(found.type))
    throw undoRefused(id, `it is a workflow of type ${found.type}, not a task, turn or batch`);
  if (found !== undefined) return found;
  for await (const _record of artifacts.listRecords?.(idFolder(id)) ?? [])
    throw undoRefused(
      id,
      "its history has expired, and only the history has its steps. See the namespace's retention",
    );
  throw new CadreError(
    'TaskNotFound',
    `There is no task, turn or batch "${id}" in namespace "${temporal.options.namespace}", or its history has expired`,
  );
}
