/** Finds the idempotency keys of a task that has neither a history nor an index, because an earlier release ran it. */
import { ANSWER_STEP } from '../../../../core/thread/turn';
import type { CallEntry } from '../../../../storage/calls/call-journal';
import type { DeletingStore } from '../../../../storage/owner-folder';
import { fromRecord } from '../../../../storage/records/record-list';
import { mapConcurrently } from '../../../../util/map-concurrently';
import type { StoredOwner } from '../stored-owners';

const READS_AT_ONCE = 8;

/** Returns the keys of a turn's answer, and of the steps whose results a model has read. Other steps stay unknown. */
export async function findEarlierActions(
  store: DeletingStore,
  id: string,
  { folder, run }: Pick<StoredOwner, 'folder' | 'run'>,
): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of store.listRecords(`${folder}/calls`))
    if (/\/begun-\d+$/.test(name)) names.push(name);
  const delegates = await mapConcurrently(names, READS_AT_ONCE, async (name) => {
    const content = await store.recall(name);
    const steps = content && fromRecord<CallEntry>(content).transcript?.steps;
    return (steps ?? []).flatMap((one) => one.delegates ?? []).map(({ step }) => step);
  });
  return [...new Set([ANSWER_STEP, ...delegates.flat()])].flatMap((step) =>
    ['act', 'undo'].map((kind) => `${id}/${run}/${step}/${kind}`),
  );
}
