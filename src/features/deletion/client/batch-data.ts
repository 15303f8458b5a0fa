/** Reads the journals of a batch, and finds out whether other teams use its records. */
import { type BatchInput, batchRoot } from '../../batch/core/batch';
import { type RowEntry, RowState, entriesByRow } from '../../batch/core/row-state';
import { isCadreError } from '../../../core/errors/failures';
import { BATCH_WORKFLOW } from '../../../core/naming/names';
import { fromRecord } from '../../../storage/record-list';
import { StoredRange, readRanges } from '../../batch/storage/stored-range';
import { BATCH_INDEX_FOLDER, type BatchClient, BatchIndex } from '../../batch/client/batch-index';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { Catalog } from './catalog';
import type { Footprint } from './footprint';
import { rowTaskId } from '../../../core/task/rows';
import type { DeletingStore } from '../../../storage/owner-folder';

const READS_AT_ONCE = 16;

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

/**
 * Returns the inputs in the index that belong to none of this team's listed batches. Earlier versions wrote no team
 * notes, so only such an input can show that another team shares a batch.
 */
export async function readOtherInputs(
  client: BatchClient,
  store: DeletingStore,
  catalog: Catalog,
): Promise<Map<string, BatchInput>> {
  const names = new Set<string>();
  for await (const { name } of store.listRecords(BATCH_INDEX_FOLDER)) if (/-\d+$/.test(name)) names.add(name);
  const ids = new Set(
    (await catalog.all()).filter(({ type }) => type === BATCH_WORKFLOW).map(({ id }) => id),
  );
  const own = await mapConcurrently([...ids], READS_AT_ONCE, (id) => new BatchIndex(client).recordsOf(id));
  for (const { name } of own.flat()) names.delete(name);
  const inputs = new Map<string, BatchInput>();
  await mapConcurrently([...names], READS_AT_ONCE, async (name) => {
    const content = await store.recall(name);
    // The other records contain an id, which cannot start with a brace.
    if (content?.[0] === '{'.codePointAt(0) && content) inputs.set(name, fromRecord<BatchInput>(content));
  });
  return inputs;
}
