/**
 * Lists the last batches of each task, context and tenant. Each batch has a folder, which its deletion removes. The
 * folder has the batch's input per generation, and the fingerprints of its rows once a start has needed them.
 */
import { type BatchInput, type BatchWork, workKey } from '../core/batch';
import { type DeletingStore, canDelete, hasRecords, listByAge } from '../../../storage/owner-folder';
import { fromRecord, toRecord } from '../../../storage/records/record-list';
import { digest } from '../../../util/digest';
import { mapConcurrently } from '../../../util/map-concurrently';
import { type BatchClient, hashOwner } from './batch-index';
import { findUnlistedBatches } from './earlier-ids/find-unlisted-batches';

export interface RecentBatch {
  readonly id: string;
  readonly input: BatchInput;
}

/** Number of earlier batches with which the rows of a new batch are compared. */
export const COMPARED_BATCHES = 100;
export const READS_AT_ONCE = 16;
const FINGERPRINTS = '.fingerprints';

/** Returns the folder of a batch in the list. */
export function recentBatchFolder(client: BatchClient, { id, input }: RecentBatch): string {
  return `${workFolder(client, input)}/${digest(id, 32)}`;
}

export class RecentBatches {
  private constructor(
    private readonly client: BatchClient,
    private readonly store: DeletingStore,
  ) {}

  /** Returns undefined if the store cannot list and remove records. */
  static async open(client: BatchClient): Promise<RecentBatches | undefined> {
    if (!canDelete(client.artifacts)) return undefined;
    const recent = new RecentBatches(client, client.artifacts);
    await recent.addUnlisted();
    return recent;
  }

  /** Returns the batches, newest first. */
  async list(work: BatchWork): Promise<RecentBatch[]> {
    const names = (await this.listRecords(work)).slice(0, COMPARED_BATCHES);
    const records = await mapConcurrently(names, READS_AT_ONCE, (name) => this.store.recall(name));
    return records.flatMap((record) => (record ? fromRecord<RecentBatch>(record) : []));
  }

  /** Adds a batch, and removes the oldest ones from a full list. */
  async add(batch: RecentBatch): Promise<void> {
    await this.write(batch);
    for (const name of (await this.listRecords(batch.input)).slice(COMPARED_BATCHES))
      await this.store.removeRecords(folderOf(name));
  }

  /** Returns the stored fingerprints of a batch's rows. Stores the result of `compute` if there are none. */
  async readFingerprints(batch: RecentBatch, compute: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const name = this.recordOf(batch) + FINGERPRINTS;
    const stored = await this.store.recall(name);
    if (stored !== undefined) return stored;
    const fingerprints = await this.store.record(name, await compute());
    // The batch may have been deleted meanwhile.
    if ((await this.store.recall(this.recordOf(batch))) === undefined) await this.store.removeRecord(name);
    return fingerprints;
  }

  /** Adds the batches of 0.8.0 before the team's first listed batch. A marker makes an interrupted import repeat. */
  private async addUnlisted(): Promise<void> {
    const { client, store } = this;
    const marker = `${teamFolder(client)}/importing`;
    const hasList = await hasRecords(store, teamFolder(client));
    if (hasList && (await store.recall(marker)) === undefined) return;
    const batches = await findUnlistedBatches(client, store);
    if (batches.length > 0) await store.record(marker, new Uint8Array());
    const lists = new Map<string, RecentBatch[]>();
    for (const batch of batches) {
      const key = workKey(batch.input);
      lists.set(key, [...(lists.get(key) ?? []), batch].slice(-COMPARED_BATCHES));
    }
    await mapConcurrently([...lists.values()], READS_AT_ONCE, async (list) => {
      // The times of the writes keep the order of the batches.
      for (const batch of list) await this.write(batch);
    });
    if (hasList || batches.length > 0) await store.removeRecord(marker);
  }

  /** Returns the record of each batch's last generation, newest first. */
  private async listRecords(work: BatchWork): Promise<string[]> {
    const records = await listByAge(this.store, workFolder(this.client, work));
    const last = new Map<string, string>();
    for (const { name } of records.toReversed())
      if (!name.endsWith(FINGERPRINTS) && !last.has(folderOf(name))) last.set(folderOf(name), name);
    return [...last.values()];
  }

  private async write(batch: RecentBatch): Promise<void> {
    await this.store.record(this.recordOf(batch), toRecord(batch));
  }

  private recordOf(batch: RecentBatch): string {
    const { retries = 0, ranges } = batch.input;
    // The id of an expired batch can be used again, with other rows.
    return `${recentBatchFolder(this.client, batch)}/${retries}-${digest(ranges.artifact, 16)}`;
  }
}

function teamFolder(client: BatchClient): string {
  return `batches/recent/${hashOwner(client)}`;
}

function workFolder(client: BatchClient, work: BatchWork): string {
  return `${teamFolder(client)}/${digest(workKey(work), 32)}`;
}

function folderOf(name: string): string {
  return name.slice(0, name.lastIndexOf('/'));
}
