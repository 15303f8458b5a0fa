import type { MapRequest } from '../../../core/delegation/map';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { load } from '../../../storage/stored-values';
import { type RowStore, storeJson, storeRows } from '../../batch/client/stored-rows';
import type { BatchInput } from '../../batch/core/batch';

export async function loadItems(
  artifacts: ArtifactStore,
  { input, storedInput }: MapRequest,
): Promise<unknown[]> {
  return (await load(artifacts, storedInput ?? { value: input })) as unknown[];
}

/** Stores the items as the rows of a batch. Throws InputTooLarge. */
export async function storeItems(
  store: RowStore,
  items: readonly unknown[],
): Promise<Pick<BatchInput, 'ranges' | 'rangeCount' | 'rowCount'>> {
  const ranges = await storeRows(store, items);
  return { ranges: await storeJson(store, ranges), rangeCount: ranges.length, rowCount: items.length };
}
