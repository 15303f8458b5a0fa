/**
 * Journal of the model and tool calls that one agent makes for one action, over all attempts. It keeps the
 * order in which calls began, and their results. `recorded-calls.ts` decides how an attempt uses them.
 *
 * 1. Entries are numbered from 1 without gaps. Two parallel attempts never write the same entry: each one
 *    reads the other's.
 * 2. An entry is durable before its call is made, and never changes.
 * 3. A call without an entry was never begun.
 * 4. All records are in one of the folders that `call-places.ts` names. `open` decides, with one more read per journal.
 */
import { randomUUID } from 'node:crypto';
import type { MaximumCost } from '../core/budget/account';
import { CadreError } from '../core/failures';
import { type ModelUsage, NOTHING, addUsage } from '../core/usage';
import { hashJson } from '../util/hash-json';
import { type OwnerNote, ownerOfAction } from './owner-folder';
import { omitUndefined } from '../core/omit-undefined';
import type { SentPrompt } from '../core/sent-prompts';
import { type CallStore, chooseCallFolder, listCallFolders } from './call-places';

/** A call that is about to be made. */
export interface CallEntry {
  /** Key of the call, from {@link callKey}. */
  readonly call: string;
  readonly kind: 'model' | 'tool';
  readonly name: string;
  /** Number of this try of the call, from 1. */
  readonly try: number;
  /**
   * Id of the attempt that makes the call. It distinguishes the budget reservations of two attempts for the
   * same call.
   */
  readonly by: string;
  /** Agent whose accounts are charged, if another agent did its work. */
  readonly payer?: string;
  /**
   * Present for a call of a model that is not identified by its number. `nested`: a recorded call made it, so a
   * later attempt may not make it again.
   */
  readonly unordered?: 'direct' | 'nested';
  readonly reserves?: MaximumCost;
  /** Start in ms since 1970, number of the attempt, and prompt. Only readers use them. */
  readonly at?: number;
  readonly attempt?: number;
  readonly sent?: SentPrompt;
}

/** An entry in the store. */
interface BegunEntry extends CallEntry {
  /** Unique id. Without it, entries of two attempts could be identical. */
  readonly id: string;
  /** Present in the first entry. */
  readonly owner?: OwnerNote;
}

/** The result of a call. */
export interface CallRecord {
  readonly result?: unknown;
  readonly usage?: ModelUsage;
  /** Duration of the call in ms. */
  readonly ms?: number;
  /** Number of the try that returned this result. */
  readonly try: number;
}

/** Number of entries that are read in parallel. */
const PARALLEL_READS = 16;

/**
 * Returns the key that identifies a call within its action: an index from 0 and a hash of everything that the
 * result depends on. The index of a model call is its position among the model calls. The index of a tool
 * call is the number of earlier calls with the same request.
 */
export function callKey(index: number, asked: unknown): string {
  return `${padNumber(index)}-${hashJson(asked)}`;
}

/** Returns the index in a {@link callKey}. */
export function callIndex(call: string): number {
  return Number.parseInt(call, 10);
}

export class CallJournal {
  private readonly entries: CallEntry[] = [];
  private readonly triesBy = new Map<string, number>();
  private readonly unpaid = new Set<string>();
  private place: string | undefined;
  private opening: Promise<void> | undefined;
  private writing: Promise<unknown> = Promise.resolve();

  /** `action`: idempotency key of the action. `team`: the writer's team, by which `prune` recognises its records. */
  constructor(
    private readonly artifacts: CallStore,
    private readonly action: string,
    private readonly agent: string,
    private readonly team?: Omit<OwnerNote, 'id'> | undefined,
  ) {}

  /** Computed when the first call needs it, because most steps of a batch make none. */
  private get folder(): string {
    this.place ??= chooseCallFolder(this.action, this.agent);
    return this.place;
  }

  /** True if the entries have been read or are being read. */
  get isOpen(): boolean {
    return this.opening !== undefined;
  }

  /** Reads the entries. Later calls return the same promise. */
  open(): Promise<void> {
    this.opening ??= this.readEntries().catch((error: unknown) => {
      this.opening = undefined;
      throw error;
    });
    return this.opening;
  }

  /** All entries, in the order in which their calls began. */
  get begun(): readonly CallEntry[] {
    return this.entries;
  }

  /** Returns how often the call has begun. */
  countTries(call: string): number {
    return this.triesBy.get(call) ?? 0;
  }

  /**
   * Writes an entry. Returns false if another attempt has begun the same call. In that case nothing is
   * written, and the other entry is added to {@link begun}.
   */
  begin(entry: CallEntry): Promise<boolean> {
    // Write one entry at a time, so that there is never a gap, even if the worker dies.
    const written = this.writing.then(() => this.append(entry));
    this.writing = written.catch(() => undefined);
    return written;
  }

  async recall(call: string): Promise<CallRecord | undefined> {
    return (await this.read(call)) as CallRecord | undefined;
  }

  /**
   * Stores the result of a call, which must be plain JSON. Returns the stored record, which is that of another
   * attempt if it was first.
   */
  async record(call: string, record: CallRecord): Promise<CallRecord> {
    const content = Buffer.from(JSON.stringify(record));
    const stored = await this.artifacts.record(this.pathTo(call), content);
    return stored === content ? record : (this.parse(call, stored) as CallRecord);
  }

  /** Records that the call of this entry failed and was certainly not charged. */
  async markUnpaid(entry: CallEntry): Promise<void> {
    const mark = unpaidMarkName(entry);
    this.unpaid.add(mark);
    await this.artifacts.record(this.pathTo(mark), new Uint8Array());
  }

  async isMarkedUnpaid(entry: CallEntry): Promise<boolean> {
    const mark = unpaidMarkName(entry);
    return this.unpaid.has(mark) || (await this.artifacts.recall(this.pathTo(mark))) !== undefined;
  }

  /**
   * Returns the entries with an unknown outcome: they have no record in `records` (by call) and are not
   * marked as unpaid.
   */
  async unseen(records: ReadonlyMap<string, CallRecord>): Promise<CallEntry[]> {
    const seen = await Promise.all(
      this.entries.map(
        async (entry) => records.get(entry.call)?.try === entry.try || this.isMarkedUnpaid(entry),
      ),
    );
    return this.entries.filter((_, index) => seen[index] === false);
  }

  /** Returns the usage of all calls, computed from the store. */
  async usage(): Promise<ModelUsage[]> {
    await this.open();
    const records = new Map<string, CallRecord>();
    const keep = async (call: string): Promise<void> => {
      const record = await this.recall(call);
      if (record !== undefined) records.set(call, record);
    };
    await Promise.all([...this.triesBy.keys()].map(keep));
    return usageOfCalls(records.values(), await this.unseen(records));
  }

  private async append(entry: CallEntry): Promise<boolean> {
    const own: BegunEntry = { ...entry, id: randomUUID() };
    for (;;) {
      if (this.countTries(entry.call) >= entry.try) return false;
      const name = entryName(this.entries.length + 1);
      const content = Buffer.from(JSON.stringify(this.entries.length === 0 ? this.withOwner(own) : own));
      const standing = this.parse(name, await this.artifacts.record(this.pathTo(name), content));
      this.add(standing as BegunEntry);
      if ((standing as BegunEntry).id === own.id) return true;
    }
  }

  private withOwner(entry: BegunEntry): BegunEntry {
    const [team, owner] = [this.team, ownerOfAction(this.action)];
    return team && owner ? { ...entry, owner: { ...team, id: owner.id } } : entry;
  }

  private async readEntries(): Promise<void> {
    const folders = listCallFolders(this.action, this.agent);
    const firsts = await Promise.all(
      folders.map((folder) => this.artifacts.recall(`${folder}/${entryName(1)}`)),
    );
    const found = firsts.findIndex((content) => content !== undefined);
    const first = firsts[found];
    if (first === undefined) return;
    this.place = folders[found];
    this.add(this.parse(entryName(1), first) as CallEntry);
    for (;;) {
      const from = this.entries.length + 1;
      const names = Array.from({ length: PARALLEL_READS }, (_, index) => entryName(from + index));
      const read = await Promise.all(names.map((name) => this.read(name)));
      for (const entry of read) {
        if (entry === undefined) return;
        this.add(entry as CallEntry);
      }
    }
  }

  private add(entry: CallEntry): void {
    this.entries.push(entry);
    this.triesBy.set(entry.call, Math.max(entry.try, this.countTries(entry.call)));
  }

  private async read(name: string): Promise<unknown> {
    const content = await this.artifacts.recall(this.pathTo(name));
    return content === undefined ? undefined : this.parse(name, content);
  }

  private parse(name: string, content: Uint8Array): unknown {
    try {
      return JSON.parse(Buffer.from(content).toString('utf8'));
    } catch (cause) {
      throw new CadreError('ArtifactMissing', `The record ${this.pathTo(name)} was changed`, { cause });
    }
  }

  private pathTo(name: string): string {
    return `${this.folder}/${name}`;
  }
}

/**
 * Adds up the usage of calls. A model call with an unknown outcome counts with the amount that was reserved
 * for it.
 */
export function usageOfCalls(records: Iterable<CallRecord>, unseen: readonly CallEntry[]): ModelUsage[] {
  const seen = [...records].flatMap(({ usage }) => usage ?? []);
  return addUsage(seen, unseen.filter(({ kind }) => kind === 'model').map(unseenUsage));
}

/** Returns the usage of a call with an unknown outcome. Its input tokens are unknown and count as 0. */
function unseenUsage({ name, reserves = NOTHING }: CallEntry): ModelUsage {
  const { tokens, microUsd, unpriced }: MaximumCost = reserves;
  return {
    model: name,
    tokens,
    microUsd,
    calls: 1,
    inputTokens: 0,
    cachedTokens: 0,
    outputTokens: 0,
    unseen: 1,
    ...omitUndefined({ unpriced }),
  };
}

function entryName(number: number): string {
  return `begun-${padNumber(number)}`;
}

function unpaidMarkName({ call, try: number }: CallEntry): string {
  return `${call}.unpaid-${number}`;
}

function padNumber(number: number): string {
  return String(number).padStart(6, '0');
}
