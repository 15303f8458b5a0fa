/** Undoes the completed rows of a batch. Their states come from the stored events of their ranges. */
import { WorkflowExecutionAlreadyStartedError, type WorkflowExecutionDescription } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { lastState } from '../../../client/task/last-state';
import type { TaskSource } from '../../../client/task/task-source';
import { findUndo } from '../../../client/task/undo-status';
import { countOf } from '../../../core/text/count-of';
import { BATCH_MEMO, UNDO_BATCH_WORKFLOW, UNDO_MEMO, resumeId } from '../../../core/naming/names';
import { fairnessOf } from '../../../core/task/task-scope';
import type { Save } from '../../../core/crdt/saving/save-state';
import { type TaskState, pivotPassed } from '../../../core/event-log/state';
import { type CallStore, callStoreOfRow } from '../../../storage/calls/call-places';
import { mapConcurrently } from '../../../util/map-concurrently';
import { countCompleted } from '../../batch/client/refuse-lost-rows';
import { BatchReader } from '../../batch/client/batch-reader';
import { type BatchInput, batchRoot, undoneRecord } from '../../batch/core/batch';
import { RowState } from '../../batch/core/row-state';
import { type StayReason, Tally, type UndoItem, type UndoPreview, type UndoEffects } from '../core/preview';
import type { UndoBatchInput, UndoRangeRequest } from '../core/undo-range';
import type { PreviewSource } from './preview-source';
import { undoRefused } from './refusal';
import { fitsTask, hasStepsToUndo, previewState } from './task-undo';
import { refuseMapped } from '../../batch/client/refuse-mapped';

/** A row that has completed. `stays`: the reason why none of its steps can be undone. */
export type CompletedRow = { readonly row: number } & (
  | { readonly state: TaskState; readonly calls: CallStore; readonly stays?: undefined }
  | { readonly stays: StayReason }
);

const READS_AT_ONCE = 8;

/** Throws UndoRefused. */
export async function previewBatch(
  source: PreviewSource,
  found: WorkflowExecutionDescription,
): Promise<UndoPreview> {
  const input = await readStopped(source, found);
  const { id } = input;
  const { undoes, stays } = await previewRows(source, input, countCompleted(found.memo));
  if (undoes.length === 0) {
    const isPastPivot = stays.some(({ reason }) => reason === 'pivot');
    if (stays.length > 0 && stays.every(({ reason }) => reason === 'expired'))
      throw undoRefused(id, 'the tasks of its rows have expired, or their records are lost');
    throw undoRefused(
      id,
      isPastPivot
        ? 'its rows have passed their pivot, the point of no return'
        : 'no completed row has a step with `compensate`, or saved knowledge that can be taken back',
    );
  }
  const isDone = (await findUndo(source.temporal, id))?.status === 'done';
  return { id, undoes: isDone ? [] : undoes, stays: stays, forks: [] };
}

/** Counts the effects of the completed rows. `completed`: their number according to Temporal. */
export async function previewRows(
  source: PreviewSource,
  input: UndoBatchInput,
  completed = 0,
): Promise<UndoEffects> {
  const { batch } = input;
  const undoes = new Tally<UndoItem>();
  const stays = new Tally<UndoPreview['stays'][number]>();
  const ofAllRows = <Item extends UndoItem>({ step: _step, ...item }: Item): Omit<Item, 'step'> => item;
  let lost = completed;
  for (let range = 0; range < batch.rangeCount; range += 1) {
    await mapConcurrently(
      await readCompletedRows(source, { ...input, range }),
      READS_AT_ONCE,
      async (row) => {
        lost -= 1;
        if (row.stays !== undefined) {
          stays.add([{ name: batch.task, count: 1, reason: row.stays }]);
          return;
        }
        source.onRow?.(row.state);
        const preview = await previewState(row.state, source.artifacts, row.calls);
        undoes.add(preview.undoes.map(ofAllRows));
        stays.add(preview.stays.map(ofAllRows));
      },
    );
  }
  if (lost > 0) stays.add([{ name: batch.task, count: lost, reason: 'expired' }]);
  return { undoes: undoes.list(), stays: stays.list() };
}

/** Starts the undo, unless it runs or has completed. Returns its id. Throws UndoRefused. */
export async function undoBatch(
  source: TaskSource,
  found: WorkflowExecutionDescription,
  shownRun?: string,
): Promise<string> {
  const { temporal } = source;
  const { workflowId: id, taskQueue, memo } = found;
  const input: UndoBatchInput = { id, batch: memo?.[BATCH_MEMO] as BatchInput };
  if (input.batch.mapped || (await findUndo(temporal, id)) === undefined) await previewBatch(source, found);
  // Reading the rows takes time, in which a retry may have started.
  if (shownRun !== undefined && (await temporal.workflow.getHandle(id).describe()).runId !== shownRun)
    throw undoRefused(id, 'it has run again since the preview. Make a new preview');
  await source.artifacts.record(undoneRecord(batchRoot(id, input.batch)), new Uint8Array());
  try {
    await temporal.workflow.start(UNDO_BATCH_WORKFLOW, {
      workflowId: resumeId(id),
      taskQueue,
      args: [input],
      // An undo that was cancelled or terminated continues. Each row is still undone once.
      workflowIdReusePolicy: 'ALLOW_DUPLICATE_FAILED_ONLY',
      memo: { [UNDO_MEMO]: true },
      ...fairnessOf(input.batch),
    });
  } catch (error) {
    if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
  }
  return resumeId(id);
}

/** Returns the completed rows of a range, the last one first. Includes rows that an update has removed. */
export async function readCompletedRows(
  { temporal, artifacts }: TaskSource,
  { id, batch, range, rows }: UndoRangeRequest,
): Promise<CompletedRow[]> {
  const { results, entries } = await new BatchReader(
    temporal,
    artifacts,
    batchRoot(id, batch),
    batch,
  ).history(range);
  const records = [...results.values()]
    .filter(({ kind, row }) => kind !== 'failed' && rows?.includes(row) !== false)
    .sort((a, b) => b.row - a.row);
  const read = await mapConcurrently(records, READS_AT_ONCE, async (record): Promise<CompletedRow[]> => {
    const { row } = record;
    const run = new RowState(entries.get(row));
    const state =
      record.kind === 'task' ? await lastState(temporal, record.task).catch(unlessNotFound) : run.snapshot();
    if (state === undefined) return [{ row, stays: 'expired' }];
    if (record.kind === 'task' && state.phase.kind !== 'completed') return [];
    if (pivotPassed(state)) return [{ row, stays: 'pivot' }];
    if (hasStepsToUndo(state) && !fitsTask(state)) return [{ row, stays: 'tooLarge' }];
    return [{ row, state, calls: callStoreOfRow(run, artifacts) }];
  });
  return read.flat();
}

/** Returns the saves of the completed rows that can be undone. */
export function listRowSaves(rows: readonly CompletedRow[]): Save[] {
  return rows.flatMap((row) => (row.stays === undefined ? (row.state.saves ?? []) : []));
}

/** Throws UndoRefused if rows may still change. */
async function readStopped(
  { temporal, artifacts }: TaskSource,
  { workflowId: id, status, memo }: WorkflowExecutionDescription,
): Promise<UndoBatchInput> {
  const batch = memo?.[BATCH_MEMO] as BatchInput;
  refuseMapped(id, batch.mapped?.by);
  const first = `Run \`cadre cancel ${id} --undo\` first`;
  if (status.name === 'RUNNING') throw undoRefused(id, `it has not ended. ${first}`);
  const open = await new BatchReader(temporal, artifacts, batchRoot(id, batch), batch).countOpen();
  if (open > 0) throw undoRefused(id, `it has ${countOf(open, 'half-done row')}. ${first}`);
  return { id, batch };
}
