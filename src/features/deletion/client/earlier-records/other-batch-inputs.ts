import type { BatchInput } from '../../../batch/core/batch';
import { BATCH_WORKFLOW } from '../../../../core/naming/names';
import { fromRecord } from '../../../../storage/records/record-list';
import { BATCH_INDEX_FOLDER, type BatchClient, BatchIndex } from '../../../batch/client/batch-index';
import { mapConcurrently } from '../../../../util/map-concurrently';
import type { Catalog } from '../catalog';
import type { DeletingStore } from '../../../../storage/owner-folder';

const READS_AT_ONCE = 16;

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
