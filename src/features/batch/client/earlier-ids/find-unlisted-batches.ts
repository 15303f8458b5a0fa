/** Finds the batches of 0.8.0, which are indexed only by a hash of their id or file. */
import type { BatchInput } from '../../core/batch';
import { isKeyError } from '../../../../core/errors/key-failure';
import { COPY_OWNERS_FOLDER, type CopyOwner, unlessDamaged } from '../../../../storage/copies/copies';
import { listCopies } from '../../../../storage/copies/find-copy';
import { type DeletingStore, listByAge } from '../../../../storage/owner-folder';
import { fromRecord } from '../../../../storage/records/record-list';
import { mapConcurrently } from '../../../../util/map-concurrently';
import { BATCH_INDEX_FOLDER, type BatchClient, BatchIndex } from '../batch-index';

/** Number of the index's newest records that are read. */
const RECORDS_MAXIMUM = 10_000;
const READS_AT_ONCE = 16;

/** Returns the team's batches with their last inputs, oldest first. Leaves out maps and read-only evaluations. */
export async function findUnlistedBatches(
  client: BatchClient,
  store: DeletingStore,
): Promise<{ readonly id: string; readonly input: BatchInput }[]> {
  const records = (await listByAge(store, BATCH_INDEX_FOLDER)).slice(-RECORDS_MAXIMUM);
  const ids = await mapConcurrently(records, READS_AT_ONCE, ({ name }) => findIds(store, name));
  const newestFirst = [...new Set(ids.flat().toReversed())];
  const batches = await mapConcurrently(newestFirst, READS_AT_ONCE, async (id) => {
    // The records of other teams have other names.
    const last = (await new BatchIndex(client).recordsOf(id)).at(-1);
    return last === undefined ? [] : [{ id, input: last.input }];
  });
  return batches.flat().toReversed();
}

/** Returns the ids that a record of the index may belong to. */
async function findIds(store: DeletingStore, name: string): Promise<string[]> {
  const content = await store.recall(name).catch(unlessOfOtherTeam);
  if (content === undefined) return [];
  const text = Buffer.from(content).toString();
  if (!text.startsWith('{')) return [text];
  const { ranges, mapped, readOnly } = JSON.parse(text) as BatchInput;
  if (mapped !== undefined || readOnly !== undefined) return [];
  // An input does not have its id, but the copy of its ranges names its owner.
  const ids: string[] = [];
  for await (const owner of listCopies(store, ranges.artifact)) {
    const entry = `${COPY_OWNERS_FOLDER}/${owner}/given/${ranges.artifact.slice('sha256:'.length)}`;
    const note = await store.recall(entry).catch(unlessOfOtherTeam);
    const { id } = note === undefined ? {} : fromRecord<Partial<CopyOwner>>(note);
    if (id !== undefined) ids.push(id);
  }
  return ids;
}

/** For `catch`. Another team of this store may have another key, also if this team has none. */
function unlessOfOtherTeam(error: unknown): undefined {
  if (isKeyError(error) && error.type !== 'KeyServiceUnavailable') return undefined;
  return unlessDamaged(error);
}
