/** Reads and stores the calls of a code agent that its requests leave out. See `core/delegation/stored-calls.ts`. */
import type { CallRecord, StoredCalls } from '../../core/delegation/types';
import type { ActRequest } from '../../core/task/activity-payloads';
import type { ArtifactReference } from '../../core/values/stored';
import type { ArtifactStore } from '../../storage/artifact-store';
import type { CachedValues } from '../../storage/cached-values';
import { store } from '../../storage/stored-values';

/** A link in the chain of an agent's calls. Stored data. */
interface CallBlock {
  readonly calls: readonly CallRecord[];
  readonly previous?: ArtifactReference;
}

/** Returns the stored calls in their order. Throws ArtifactMissing. */
export async function readEarlierCalls(values: CachedValues, { last }: StoredCalls): Promise<CallRecord[]> {
  const blocks: CallBlock[] = [];
  for (let next: ArtifactReference | undefined = last; next !== undefined; next = blocks.at(-1)?.previous)
    blocks.push(await values.load<CallBlock>(next));
  return blocks.toReversed().flatMap(({ calls }) => calls);
}

/** Stores the calls that the request asks for. Returns all calls that the next request can leave out. */
export async function storeEarlierCalls(
  artifacts: ArtifactStore,
  { called = [], storedCalls: before, callsToStore }: ActRequest,
): Promise<StoredCalls | undefined> {
  if (callsToStore === undefined) return before;
  const { count, checksum } = callsToStore;
  const block: CallBlock = { calls: called.slice(0, count), ...(before && { previous: before.last }) };
  const last = (await store(artifacts, block, 0)) as ArtifactReference;
  return { count: (before?.count ?? 0) + count, checksum, last };
}
