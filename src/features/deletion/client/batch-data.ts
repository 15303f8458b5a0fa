/** Reads the journals of a batch. */
import { type BatchInput, batchRoot } from '../../batch/core/batch';
import { type RowEntry, RowState, entriesByRow } from '../../batch/core/row-state';
import { isCadreError } from '../../../core/errors/failures';
import { StoredRange, readRanges } from '../../batch/storage/stored-range';
import type { BatchClient } from '../../batch/client/batch-index';
import type { Footprint } from './footprint';
import { rowTaskId } from '../../../core/task/rows';

export interface BatchRows {
  /** Ids of the rows that continued as tasks. */
  readonly tasks: ReadonlySet<string>;
  /** Number of rows that stopped with effects to undo or complete. */
  readonly halfDone: number;
}

/** Adds the rows of all generations to `footprint`. `inputs`: the inputs of the batch's runs with this root. */
export async function readRows(
  { artifacts }: BatchClient,
  id: string,
  inputs: readonly BatchInput[],
  footprint: Footprint,
): Promise<BatchRows> {
  const last = inputs.reduce((a, b) => ((b.retries ?? 0) > (a.retries ?? 0) ? b : a));
  const root = batchRoot(id, last);
  const tasks = new Set<string>();
  const halfDone = new Set<number>();
  footprint.addRoot(root);
  footprint.addArtifacts([inputs, await readRanges(artifacts, last).catch(noneIfMissing)]);
  for (let range = 0; range < last.rangeCount; range += 1) {
    for (let retries = 0; retries <= (last.retries ?? 0); retries += 1) {
      const stored = new StoredRange(artifacts, root, range, retries);
      const entries = (await stored.entries()) ?? ((await stored.journal.read()) as RowEntry[]);
      footprint.addArtifacts(entries);
      for (const [row, own] of entriesByRow(entries)) {
        footprint.addEvents(own.flatMap(({ events }) => events ?? []));
        if (own.some(({ facts }) => facts?.handOver)) tasks.add(rowTaskId(id, row));
        if (new RowState(own).hasOpenEffects) halfDone.add(row);
        else halfDone.delete(row);
      }
    }
  }
  return { tasks, halfDone: halfDone.size };
}

/** An interrupted deletion may have removed the list of ranges. */
function noneIfMissing(error: unknown): never[] {
  if (isCadreError(error) && error.type === 'ArtifactMissing') return [];
  throw error;
}
