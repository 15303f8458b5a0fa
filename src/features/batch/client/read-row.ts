import { type BatchInput, batchRoot } from '../core/batch';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { BatchReader, type StoredRow } from './batch-reader';
import { inputOfRun } from './batch-workflow';
import { parseRowId } from '../../../core/task/rows';
import type { TaskSource } from '../../../client/task/task-source';

export interface FoundRow extends StoredRow {
  readonly batch: string;
  /** True if the row runs or has ended in a task that the server still has. Tasks of earlier tries do not count. */
  readonly hasTask: boolean;
}

/** Reads a row in any state. Returns undefined if `id` is not the id of a row. */
export async function readRow(
  { temporal, artifacts }: TaskSource,
  id: string,
  openReader = async (root: string, input: BatchInput): Promise<BatchReader> =>
    new BatchReader(temporal, artifacts, root, input),
): Promise<FoundRow | undefined> {
  const of = parseRowId(id);
  const input = of && (await inputOfRun(temporal, of.batch));
  if (of === undefined || input === undefined) return undefined;
  const found = await (await openReader(batchRoot(of.batch, input), input)).row(of.row);
  if (found === undefined) return undefined;
  const { record, run } = found;
  // Workers of 0.1.0+2 did not record a hand-over.
  const isOld = input.version === 1 && run.state.plan === undefined;
  const mayHaveTask = record === undefined ? run.kind === 'task' || isOld : record.task !== undefined;
  const task = mayHaveTask && (await temporal.workflow.getHandle(id).describe().catch(unlessNotFound));
  return { ...found, batch: of.batch, hasTask: Boolean(task) };
}
