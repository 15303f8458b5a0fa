/**
 * Reads the ids of all messages in a transcript, including replaced ones.
 *
 * Entries never change, so one record keeps the hashed ids of each full block of entries. A missing record is rebuilt
 * from its entries. Its name has the epoch, so a thread that starts again after a deletion never reads it.
 */
import { hashOf } from '../../core/thread/turn';
import { mapConcurrently } from '../../util/map-concurrently';
import type { ArtifactStore } from '../artifact-store';
import { readLimitsOf } from '../records/read-limits';
import { JsonRecord, Transcript, transcriptFolder } from './thread-store';

const BLOCK_ENTRIES = 64;

export interface MessageIds {
  readonly has: (id: string) => boolean;
  /** Stores the rebuilt records. Pass the store of a writer that checks for a deletion. */
  readonly save: (store: ArtifactStore) => Promise<void>;
}

export async function readMessageIds(
  artifacts: ArtifactStore,
  { key, epoch, ended }: { readonly key: string; readonly epoch: string | undefined; readonly ended: number },
): Promise<MessageIds> {
  const transcript = new Transcript(artifacts, key);
  const { atOnce } = readLimitsOf(artifacts);
  const recordOf = (store: ArtifactStore, after: number): JsonRecord<string[]> =>
    new JsonRecord(store, `${transcriptFolder(key)}/message-ids/${hashOf([epoch ?? '', String(after)])}`);
  const starts = Array.from(
    { length: Math.ceil(ended / BLOCK_ENTRIES) },
    (_, index) => index * BLOCK_ENTRIES,
  );
  const stored = await mapConcurrently(starts, atOnce, async (after) =>
    after + BLOCK_ENTRIES <= ended ? recordOf(artifacts, after).read() : undefined,
  );
  const rebuilt: { readonly after: number; readonly hashes: string[] }[] = [];
  const known = new Set(stored.flatMap((hashes) => hashes ?? []));
  for (const after of starts.filter((_, index) => stored[index] === undefined)) {
    const entries = await transcript.readEntries(after, Math.min(after + BLOCK_ENTRIES, ended));
    const hashes = entries.flatMap(({ messages }) => messages.map(({ id }) => hashOf([id])));
    for (const hash of hashes) known.add(hash);
    if (epoch !== undefined && entries.length === BLOCK_ENTRIES) rebuilt.push({ after, hashes });
  }
  return {
    has: (id) => known.has(hashOf([id])),
    async save(store) {
      await mapConcurrently(rebuilt, atOnce, ({ after, hashes }) => recordOf(store, after).write(hashes));
    },
  };
}
