/**
 * The notes that writes of knowledge are undone, so that the undo of a later write does not restore them.
 *
 * 1. A note is named after the CRDT and the time of its write, and holds the name of the receipt. It has no key or value.
 * 2. A note outlasts the deletion of its task. The values that the write replaced are then gone with the receipt.
 */
import type { Replicas } from '../../core/crdt/replicas/replicas';
import type { Place } from '../../core/crdt/knowledge';
import {
  type KeyReversal,
  type Reversal,
  addressOf,
  chainReversals,
  isSameTime,
  withoutValue,
} from '../../core/crdt/reversal';
import type { Sibling } from '../../core/crdt/sibling';
import { digest } from '../../util/digest';
import { mapConcurrently } from '../../util/map-concurrently';
import type { ArtifactStore } from '../artifact-store';
import type { DeletingStore } from '../owner-folder';
import { RecordList } from '../records/record-list';
import { unlessDamaged } from '../records/unless-damaged';
import { type Receipt, readReceipt } from './receipts';

/** A reversal with the name of its receipt. `deletedAt`: the last deletion of the user's knowledge before the save. */
export type SavedReversal<One extends Reversal = Reversal> = One & {
  readonly receipt: string;
  readonly deletedAt: number | undefined;
};

type Undone = SavedReversal<KeyReversal>;

type Team = Replicas['team'];

interface Note {
  readonly receipt: string;
  readonly user: string | undefined;
}

const AT_ONCE = 16;

export class UndoneWrites {
  private readonly folder: string;
  private readonly receipts = new Map<string, Promise<Receipt | undefined>>();

  /** `user`: the key of a user, the target of a tenant, or undefined for the team's knowledge. */
  constructor(
    private readonly artifacts: ArtifactStore,
    team: Team,
    private readonly user: string | undefined,
  ) {
    this.folder = formatFolder(team);
  }

  /** Call it before the reversals are applied. */
  async add(reversals: readonly Undone[]): Promise<void> {
    const writes = reversals.flatMap((one) => one.written.map((write) => [one, write] as const));
    await mapConcurrently(writes, AT_ONCE, ([one, write]) =>
      this.openNotes(one, write).add(
        { receipt: one.receipt, user: this.user },
        (note) => note.receipt === one.receipt,
      ),
    );
  }

  /** See {@link chainReversals}. */
  readChain(own: readonly Undone[]): Promise<Undone[]> {
    return chainReversals(own, (writes) =>
      mapConcurrently(writes, AT_ONCE, ([later, write]) => this.find(later, write)),
    );
  }

  /** Returns the reversal of `write`, which `later` has replaced, or undefined if `write` is not undone. */
  private async find(later: Undone, write: Sibling): Promise<Undone | undefined> {
    let isDeleted = false;
    for (const { receipt: name } of await this.openNotes(later, write).read()) {
      if (!this.receipts.has(name)) this.receipts.set(name, readReceipt(this.artifacts, name));
      const receipt = await this.receipts.get(name);
      isDeleted ||= receipt === undefined;
      // Another replica may have written another key at the same time.
      for (const one of receipt?.reversals ?? [])
        if ('written' in one && isReversalOf(one, later, write))
          return { ...one, receipt: name, deletedAt: later.deletedAt };
    }
    return isDeleted ? { ...later, written: [withoutValue(write)], replaced: [] } : undefined;
  }

  private openNotes(place: Place, write: Sibling): RecordList<Note> {
    return new RecordList(this.artifacts, formatName(this.folder, this.user, place, write));
  }
}

/** Removes the notes from before `before` whose tasks are deleted, unless the receipt of another note leads to them. */
export async function pruneUndoneWrites(artifacts: DeletingStore, team: Team, before: number): Promise<void> {
  const folder = formatFolder(team);
  const writtenAt = new Map<string, number>();
  for await (const record of artifacts.listRecords(folder)) {
    const name = record.name.split('/').slice(0, 3).join('/');
    writtenAt.set(name, Math.max(writtenAt.get(name) ?? 0, record.writtenAt));
  }
  const old = new Set([...writtenAt].flatMap(([name, time]) => (time < before ? [name] : [])));
  if (old.size === 0) return;
  const lists = await mapConcurrently([...writtenAt.keys()], AT_ONCE, (name) =>
    new RecordList<Note>(artifacts, name).read().catch(unlessDamaged),
  );
  const notes = new Map(lists.flatMap((list) => list ?? []).map((note) => [note.receipt, note]));
  await mapConcurrently([...notes.values()], AT_ONCE, async ({ receipt, user }) => {
    for (const one of (await readReceipt(artifacts, receipt).catch(unlessDamaged))?.reversals ?? [])
      for (const write of 'written' in one ? [...one.written, ...one.replaced] : [])
        old.delete(formatName(folder, user, one, write));
  });
  await mapConcurrently([...old], AT_ONCE, (name) => artifacts.removeRecords(name));
}

function formatFolder(team: Team): string {
  return `undone-writes/${digest(`${team?.namespace}\n${team?.cadre}`, 32)}`;
}

function formatName(folder: string, user: string | undefined, { type, name }: Place, write: Sibling): string {
  return `${folder}/${digest(JSON.stringify([user, type, name, write[2], write[3]]), 32)}`;
}

function isReversalOf(one: KeyReversal, later: KeyReversal, write: Sibling): boolean {
  return one.written.some((other) => isSameTime(other, write)) && addressOf(one) === addressOf(later);
}
