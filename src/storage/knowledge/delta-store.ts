/**
 * The knowledge of one user or tenant in the artifact store: numbered deltas, in generations that begin with a snapshot.
 *
 * | record in the folder | holds |
 * |---|---|
 * | `generations/G` | the ids of the writes in G - 1; generation G is complete and current, unless G + 1 exists |
 * | `data/G/0` | the snapshot with which G begins; generation 0 has none |
 * | `data/G/N` | delta number N |
 *
 * Snapshots and deltas are JSON.
 *
 * 1. The first write of a number wins. The other writer reads that delta, and tries the next number.
 * 2. A generation has a maximum number of deltas, and a write can close it earlier. Any writer then begins the next
 *    one, and removes the old data.
 * 3. A slow writer may write into a generation that was removed. So each write is followed by a read, and counts
 *    only if the current knowledge has its id.
 * 4. The receipt of a write names the generation of each try, before that try. So any process can find out whether
 *    the write has happened, after any number of other writes and after a deletion.
 */
import { type Knowledge, hasCollection } from '../../core/crdt/knowledge';
import { type KnowledgeJson, decodeKnowledge, encodeKnowledge, places } from '../../core/crdt/knowledge-json';
import { type ReplicaJson, ReplicaState } from '../../core/crdt/replica';
import { type Reversal, applyReversals } from '../../core/crdt/reversal';
import { type FailureType, CadreError, isCadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { UserVersion } from '../../core/task/step-changes';
import { digest } from '../../util/digest';
import type { ArtifactStore } from '../artifact-store';
import { findLastRecord } from '../records/find-last-record';
import { canDelete } from '../owner-folder';
import { RecordList, fromRecord, toRecord } from '../records/record-list';
import { unlessDamaged } from '../records/unless-damaged';
import { type Receipt, readReceipt } from './receipts';

/** Number of the latest writes that a head recognises without further reads. */
const IDS_KEPT = 256;
const EMPTIED_KEPT = 256;

const UNREADABLE: readonly FailureType[] = [
  'ArtifactMissing',
  'DecryptionFailed',
  'EncryptionKeyMissing',
  'InputInvalid',
];

interface Snapshot {
  readonly replica: ReplicaJson;
  readonly ids: readonly string[];
  readonly emptied?: readonly string[];
  readonly deletedAt?: number;
}

export interface Delta {
  readonly id: string;
  readonly knowledge?: KnowledgeJson;
  /** Present if the delta deletes everything. In ms since 1970. */
  readonly deletedAt?: number;
  readonly closes?: true;
}

/** Identifies a write that must count once. */
export interface Write {
  /** The same for each try. */
  readonly id: string;
  /** The name of its receipt. A write that other calls may repeat needs one. */
  readonly receipt?: string | undefined;
  /** Another write with the same changes. If that one has happened, this one is left out. */
  readonly includedIn?: { readonly id: string; readonly receipt: string } | undefined;
}

/** One try of a write. The receipt gets its `reversals` and its `refusal`. */
export interface Change extends Partial<Pick<Receipt, 'reversals' | 'refusal'>> {
  /** Absent if the write changes nothing. */
  readonly delta?: Omit<Delta, 'id'>;
}

/** Computes a try from the current knowledge. `hasTried`: the receipt has an earlier try. */
export type MakeChange = (head: Head, hasTried: boolean) => Change;

/** The end of a write into a generation. It is `late` if the next generation has begun, and `failedLate` if it also threw. */
type WriteEnd = 'inTime' | 'late' | 'failedLate';

/** The knowledge after a delta. */
export interface Head {
  readonly generation: number;
  readonly replica: ReplicaState;
  ids: readonly string[];
  /** Hashes of the latest names whose last entry a tenant has removed. */
  emptied: readonly string[];
  deletedAt: number | undefined;
  deltas: number;
  isClosed: boolean;
}

export interface DeltaLayout {
  readonly folder: string;
  /** The kind of owner. The deltas are in one order, so all writes use it as their replica id. */
  readonly owner: 'user' | 'tenant';
  readonly deltasPerGeneration: number;
}

export abstract class DeltaStore {
  protected readonly folder: string;

  protected constructor(
    protected readonly artifacts: ArtifactStore,
    private readonly layout: DeltaLayout,
  ) {
    this.folder = layout.folder;
  }

  /** Throws ArtifactsUnavailable. */
  async read(): Promise<{ readonly replica: ReplicaState; readonly version: UserVersion }> {
    const head = await this.readHead(0);
    return { replica: head.replica, version: versionOf(head) };
  }

  /** Applies reversals once. `select` gets the time of the last deletion. */
  async takeBack(
    write: Write,
    select: (deletedAt: number | undefined) => readonly Reversal[],
  ): Promise<void> {
    await this.append(write, ({ replica, deletedAt }) => {
      const delta = applyReversals(replica.copy(replica.id), select(deletedAt), Date.now());
      return delta.context.size === 0 ? {} : { delta: this.toRemoval(encodeKnowledge(delta)) };
    });
  }

  /** Returns a delta that removes values. It closes the generation, so that they leave the store. */
  protected toRemoval(knowledge: KnowledgeJson): Omit<Delta, 'id'> {
    return { knowledge, closes: true };
  }

  /** Removes all values. Only the time of the deletion stays. Throws ArtifactsUnavailable, ConfigInvalid. */
  async delete(id: string): Promise<{ readonly hadValues: boolean }> {
    const { artifacts, folder } = this;
    if (!canDelete(artifacts))
      throw new CadreError(
        'ConfigInvalid',
        'The artifact store cannot delete: add the methods `listRecords`, `removeRecords` and `removeRecord`',
      );
    await this.skipUnreadable();
    let hadValues = false;
    await this.append({ id }, ({ replica, deletedAt = 0 }) => {
      hadValues = replica.knowledge.crdts.size > 0;
      return { delta: { deletedAt: Math.max(Date.now(), deletedAt + 1), closes: true } };
    });
    // A writer may have crashed before it removed an old generation.
    const current = await this.findGeneration(0);
    const stored = new Set<number>();
    for await (const { name } of artifacts.listRecords(`${folder}/data`))
      stored.add(Number(name.slice(`${folder}/data/`.length).split('/')[0]));
    for (const generation of stored) if (generation < current) await this.erase(generation);
    return { hadValues };
  }

  /** Begins an empty generation if the current one is damaged, or if its key is gone. */
  private async skipUnreadable(): Promise<void> {
    const generation = await this.findGeneration(0);
    try {
      await this.readHead(generation);
    } catch (error) {
      if (!isCadreError(error) || !UNREADABLE.includes(error.type)) throw error;
      await this.beginNext(generation, { ...this.emptySnapshot(), deletedAt: Date.now() }, []);
    }
  }

  /**
   * Tries to add the change that `make` computes, until the write has ended. Resolves to the write that has the
   * change: `write` or its `includedIn`.
   */
  protected async append(write: Write, make: MakeChange): Promise<Write> {
    const { includedIn, receipt } = write;
    const tries = receipt === undefined ? undefined : new RecordList<Receipt>(this.artifacts, receipt);
    // The receipt is read first, so the head is at least as new as its tries.
    let last = (await tries?.read())?.at(-1);
    const ofOther = includedIn && (await readReceipt(this.artifacts, includedIn.receipt));
    let head = await this.readHead(0);
    const first = head.generation;
    const findStart = (one: Receipt | undefined): number =>
      Math.min(first, (one && this.findTry(one)) ?? first);
    // A writer may have crashed between the start of this generation and the removal of the last.
    if (head.generation > 0 && head.deltas === 0) await this.remove(head.generation - 1);
    for (;;) {
      while (head.isClosed) head = await this.leaveClosed(head);
      if (last?.refusal !== undefined || last?.isUnchanged) return write;
      if (await this.hasWritten(head, write, findStart(last))) return write;
      if (includedIn && (await this.hasWritten(head, includedIn, findStart(ofOther)))) return includedIn;
      const change = make(head, last !== undefined);
      const next = this.describeTry(head, change);
      if ((await tries?.tryAppend(next)) === false) {
        // Another process has tried the same write since the last read.
        last = (await tries?.read())?.at(-1);
        head = await this.readHead(head.generation);
        continue;
      }
      if (change.delta === undefined) return write;
      last = next;
      head = await this.tryDelta(head, { id: hashId(write.id), ...change.delta });
    }
  }

  private describeTry(head: Head, { delta, reversals = [], refusal }: Change): Receipt {
    return {
      reversals,
      version: this.versionBefore(head),
      generation: head.generation,
      ...(delta === undefined && (refusal ? { refusal } : { isUnchanged: true })),
    };
  }

  /** Returns the version that a receipt names. */
  protected versionBefore(head: Head): UserVersion {
    return versionOf(head);
  }

  /** Returns the generation of a try, if its receipt shows it. */
  protected findTry({ generation }: Receipt): number | undefined {
    return generation;
  }

  /** Returns true if `write` is in the generation `start` or in a later one, up to `head`. */
  private async hasWritten(head: Head, write: Write, start: number): Promise<boolean> {
    const id = hashId(write.id);
    if (head.ids.includes(id)) return true;
    const oldestKnown = head.generation - Math.floor(IDS_KEPT / this.layout.deltasPerGeneration) + 1;
    for (let generation = start; generation < oldestKnown; generation += 1)
      if ((await this.listIds(generation)).includes(id)) return true;
    return false;
  }

  /** Returns the ids of the writes in a closed generation. */
  private async listIds(generation: number): Promise<readonly string[]> {
    const content = await this.artifacts.recall(this.generationName(generation + 1)).catch(unlessDamaged);
    if (content !== undefined && content.length > 0) return fromRecord<string[]>(content);
    // Up to 0.8.0, that record was empty.
    return (await this.readGeneration(generation).catch(unlessDamaged))?.ids ?? [];
  }

  /** Competes for the next number. Returns the current head, which has the delta that won. */
  private async tryDelta(head: Head, delta: Delta): Promise<Head> {
    const [generation, number] = [head.generation, head.deltas + 1];
    const content = toRecord({
      ...delta,
      ...(number >= this.layout.deltasPerGeneration && { closes: true }),
    });
    const { deletedAt } = head;
    const end = await this.writeInto(generation, async () => {
      const name = this.dataName(generation, number);
      const stored = await this.artifacts.record(name, content);
      this.addDelta(head, stored);
      await this.onRecord(name, stored.length, head.ids.at(-1));
    });
    return end === 'inTime' ? head : this.catchUp(generation, end, deletedAt);
  }

  /** Begins the generation after a closed one. Returns the current head. */
  private async leaveClosed(head: Head): Promise<Head> {
    const next = head.generation + 1;
    const ids = head.ids.slice(-head.deltas);
    const end = await this.writeInto(next, () => this.beginNext(head.generation, toSnapshot(head), ids));
    return this.catchUp(next, end, head.deletedAt);
  }

  private async writeInto(generation: number, write: () => Promise<void>): Promise<WriteEnd> {
    try {
      await write();
    } catch (error) {
      // A write into a folder fails if another process removes that generation at the same time.
      if (await this.hasGeneration(generation + 1)) return 'failedLate';
      throw error;
    }
    return (await this.hasGeneration(generation + 1)) ? 'late' : 'inTime';
  }

  /**
   * Returns the current head after a write into the generation `written`, and removes the data of a late write.
   * `deletedAt`: the last deletion that the writer knew.
   */
  private async catchUp(written: number, end: WriteEnd, deletedAt: number | undefined): Promise<Head> {
    const head = await this.readHead(written);
    const wasDeleted = head.deletedAt !== deletedAt;
    if (head.generation > written) await (wasDeleted ? this.erase(written) : this.remove(written));
    // The write may have begun that generation, and failed before it removed the previous one.
    if (end === 'failedLate' && written > 0) await this.remove(written - 1);
    return head;
  }

  private async beginNext(generation: number, snapshot: Snapshot, ids: readonly string[]): Promise<void> {
    const [name, content] = [this.dataName(generation + 1, 0), toRecord(snapshot)];
    const stored = await this.artifacts.record(name, content);
    // A deletion of damaged knowledge may have written an empty snapshot first.
    if (Buffer.compare(stored, content) === 0) await this.onRecord(name, stored.length, ids.at(-1));
    await this.artifacts.record(this.generationName(generation + 1), toRecord(ids));
    await this.remove(generation);
  }

  /** Removes a generation that a later one has replaced. */
  protected remove(generation: number): Promise<void> {
    return this.erase(generation);
  }

  private async erase(generation: number): Promise<void> {
    await this.artifacts.removeRecords?.(this.dataFolder(generation));
  }

  /** `known`: a generation that has begun. */
  protected async readHead(known: number): Promise<Head> {
    for (let generation = known; ; generation += 1) {
      generation = await this.findGeneration(generation);
      const head = await this.readGeneration(generation);
      if (await this.hasGeneration(generation + 1)) continue;
      if (head !== undefined) return head;
      throw new CadreError(
        'ArtifactMissing',
        `The record ${this.dataName(generation, 0)} is not in the artifact store`,
      );
    }
  }

  /** Returns undefined if the snapshot is missing. */
  protected async readGeneration(generation: number): Promise<Head | undefined> {
    const head = await this.readSnapshot(generation);
    if (head === undefined) return undefined;
    while (!head.isClosed) {
      const content = await this.artifacts.recall(this.dataName(generation, head.deltas + 1));
      if (content === undefined) break;
      // Late writes into a removed generation may conflict with each other. The caller then reads the next one.
      this.addDelta(head, content);
    }
    return head;
  }

  protected async readSnapshot(generation: number): Promise<Head | undefined> {
    let snapshot = this.emptySnapshot();
    if (generation > 0) {
      const content = await this.artifacts.recall(this.dataName(generation, 0));
      if (content === undefined) return undefined;
      snapshot = this.parse(content, generation, 0) as Snapshot;
    }
    const { ids, emptied = [], deletedAt } = snapshot;
    const replica = ReplicaState.read(snapshot.replica, `the ${this.layout.owner}'s knowledge`);
    return { generation, replica, ids, emptied, deletedAt, deltas: 0, isClosed: false };
  }

  /** Advances `head` by the content of its next record. */
  protected addDelta(head: Head, content: Uint8Array): void {
    const { id, knowledge, deletedAt, closes } = this.parse(
      content,
      head.generation,
      head.deltas + 1,
    ) as Delta;
    if (knowledge !== undefined) {
      const delta = decodeKnowledge(knowledge, 'the delta');
      head.replica.merge(delta, Infinity, () => false);
      if (this.layout.owner === 'tenant') noteEmptied(head, delta);
    }
    if (deletedAt !== undefined) {
      // The context stays, so that no number of a write is used twice.
      head.replica.knowledge.crdts.clear();
      head.emptied = [];
    }
    head.deletedAt = deletedAt ?? head.deletedAt;
    head.ids = [...head.ids, id].slice(-IDS_KEPT);
    head.deltas += 1;
    head.isClosed = closes === true;
  }

  /** Runs after a write of a snapshot or a delta. `id`: the last write that the stored record has. */
  protected async onRecord(_name: string, _bytes: number, _id: string | undefined): Promise<void> {}

  private emptySnapshot(): Snapshot {
    return { replica: ReplicaState.create(this.layout.owner).toJSON(), ids: [] };
  }

  private async findGeneration(known: number): Promise<number> {
    const read = async (number: number): Promise<true | undefined> =>
      (await this.hasGeneration(number)) || undefined;
    return (await findLastRecord({ number: known, value: true }, read)).number;
  }

  private async hasGeneration(generation: number): Promise<boolean> {
    try {
      return (await this.artifacts.recall(this.generationName(generation))) !== undefined;
    } catch (error) {
      // Only the name counts, so an old record needs no key.
      if (isCadreError(error) && error.type === 'EncryptionKeyMissing') return true;
      throw error;
    }
  }

  private parse(content: Uint8Array, generation: number, number: number): unknown {
    const name = this.dataName(generation, number);
    try {
      return fromRecord(content);
    } catch {
      // The parser's message would quote the values.
      const what = this.layout.owner === 'user' ? 'memory' : 'knowledge';
      throw new CadreError(
        'ArtifactMissing',
        `The record ${name} of a ${this.layout.owner}'s ${what} is damaged. Restore it, or delete that ${what}`,
      );
    }
  }

  private generationName(generation: number): string {
    return `${this.folder}/generations/${generation}`;
  }

  protected dataFolder(generation: number): string {
    return `${this.folder}/data/${generation}`;
  }

  protected dataName(generation: number, number: number): string {
    return `${this.dataFolder(generation)}/${number}`;
  }
}

export function hashId(id: string): string {
  return digest(id, 12);
}

function versionOf({ replica, deletedAt }: Head): UserVersion {
  return { lastWrite: replica.lastWrite, ...omitUndefined({ deletedAt }) };
}

function toSnapshot({ replica, ids, emptied, deletedAt }: Head): Snapshot {
  return {
    replica: replica.toJSON(),
    ids,
    ...(emptied.length > 0 && { emptied }),
    ...omitUndefined({ deletedAt }),
  };
}

function noteEmptied(head: Head, delta: Knowledge): void {
  const emptied = places(delta).filter(({ name }) => !hasCollection(head.replica.knowledge, name));
  if (emptied.length === 0) return;
  head.emptied = [...new Set([...head.emptied, ...emptied.map(({ name }) => hashId(name))])].slice(
    -EMPTIED_KEPT,
  );
}
