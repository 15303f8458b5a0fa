/**
 * Shows in an owner's list that a thread is being deleted, so that lists need not ask Temporal for the hold.
 *
 * 1. A mark is written only under a hold that stays after an error. A refused deletion leaves none.
 * 2. A mark names the thread's last claim. It is void once the thread has accepted another message.
 */
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ClaimId } from '../../core/thread/turn-task';
import type { ArtifactStore } from '../artifact-store';
import { writeUnlessDeleted } from '../records/write-unless-deleted';
import { Claims } from './claims';
import { deletionMarkOf, keyOfListing } from './owner-index';
import { JsonRecord, Transcript } from './thread-store';

export interface DeletionMark {
  /** The deleter's clock, in ms since 1970. */
  readonly at: number;
  readonly claim?: ClaimId;
}

/** Age in ms at which a repeated deletion replaces the mark. */
const RENEWAL_AGE = 5 * 60_000;
/** Age in ms at which the deletion counts as interrupted. */
const INTERRUPTION_AGE = 15 * 60_000;

export function readDeletionMark(store: ArtifactStore, listing: string): Promise<DeletionMark | undefined> {
  return new JsonRecord<DeletionMark>(store, deletionMarkOf(listing)).read();
}

/** `last`: the thread's last claim. Returns undefined if the mark is void. */
export function deletionStateOf(
  { at, claim }: DeletionMark,
  last: ClaimId | undefined,
): 'running' | 'interrupted' | undefined {
  if (last !== undefined && (last.epoch !== claim?.epoch || last.number > claim.number)) return undefined;
  return Date.now() - at < INTERRUPTION_AGE ? 'running' : 'interrupted';
}

/** Does nothing if the thread's records or its `listing` are gone. The caller must have the hold. */
export async function writeDeletionMark(store: ArtifactStore, listing: string): Promise<void> {
  const isDeleted = async (): Promise<boolean> => (await store.recall(listing)) === undefined;
  const key = keyOfListing(listing);
  const [isGone, owner, mark, last] = await Promise.all([
    isDeleted(),
    new Transcript(store, key).owner.read(),
    readDeletionMark(store, listing),
    new Claims(store, key).readLast(),
  ]);
  const valid = mark && deletionStateOf(mark, last) ? mark : undefined;
  if (isGone || owner === undefined || (valid && Date.now() - valid.at < RENEWAL_AGE)) return;
  if (mark) await store.removeRecord?.(deletionMarkOf(listing));
  const claim = valid?.claim ?? (last && { epoch: last.epoch, number: last.number });
  await writeUnlessDeleted(store, { isDeleted }, (tracked) =>
    new JsonRecord<DeletionMark>(tracked, deletionMarkOf(listing)).write({
      at: Date.now(),
      ...omitUndefined({ claim }),
    }),
  );
}
