/**
 * Journal of the model and tool calls that one agent makes for one action, over all attempts. It keeps the
 * order in which calls began, and their results. `activities/calls/recorded-calls.ts` decides how an attempt uses them.
 *
 * 1. Entries are numbered from 1 without gaps. Two parallel attempts never write the same entry: each one
 *    reads the other's.
 * 2. An entry is durable before its call is made, and never changes.
 * 3. A call without an entry was never begun.
 * 4. A conversation has one writer. An attempt that meets a new entry of its conversation begins no more calls in it.
 * 5. All records are in one of the folders that `call-places.ts` names. `open` decides, with one more read per journal.
 */
import { randomUUID } from 'node:crypto';
import type { MaximumCost } from '../../core/budget/account';
import { CadreError } from '../../core/errors/failures';
import { type ModelUsage, NOTHING, addUsage } from '../../core/budget/usage';
import { hashJson } from '../../util/hash-json';
import { type OwnerNote, ownerOfAction } from '../owner-folder';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { SentPrompt } from '../../core/prompts/sent-prompts';
import { type CallStore, chooseCallFolder, listCallFolders } from './call-places';
import type { KnownRecords, RecordCache } from './record-cache';
import { type TranscriptFields, conversationAt } from '../transcript/entries';
import type { Stored } from '../../core/values/stored';

/** A call that is about to be made. */
export interface CallEntry extends TranscriptFields {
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
  /** Present if the call belongs to a conversation with a transcript. See `../transcript/entries.ts`. */
  readonly place?: string;
  readonly totals?: Totals;
  /** Present if a fork has copied the call from its original. `last`: no more copies follow. */
  readonly copy?: 'part' | 'last';
  /** Absent in entries of formats 1 to 3. */
  readonly format?: number;
}

/** The usage of the first `entries` entries, so that their results need not be read again. */
interface Totals {
  readonly entries: number;
  readonly usage: readonly ModelUsage[];
  /** Indexes of the entries that `usage` leaves out, because their outcome was unknown. */
  readonly open?: readonly number[];
}

/** Thrown by {@link CallJournal.begin} if another attempt has continued the conversation of the call. */
export class Overtaken extends Error {}

/** An entry in the store. */
interface BegunEntry extends CallEntry {
  /** Unique id. Without it, entries of two attempts could be identical. */
  readonly id: string;
  /** Present in the first entry. */
  readonly owner?: OwnerNote;
}

/** The result of a call. */
export interface JournalRecord {
  readonly result?: unknown;
  /** @internal The changes that the call has made to knowledge. See `activities/crdt/callback-changes.ts`. */
  readonly changes?: Stored;
  readonly usage?: ModelUsage;
  /** Duration of the call in ms. */
  readonly ms?: number;
  /** Number of the try that returned this result. */
  readonly try: number;
}

interface JournalUsage {
  readonly usage: ModelUsage[];
  /** Entries of the calls that have no result, and may have been paid. */
  readonly unseen: CallEntry[];
  /** The estimates of those that were aborted. */
  readonly estimates: ReadonlyMap<CallEntry, ModelUsage>;
}

/** Largest number of entries that are read in parallel. */
const PARALLEL_READS = 16;
const FORMAT = 4;
const NO_TOTALS: Totals = { entries: 0, usage: [] };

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

/** Returns true for a tool that may write. Names with a colon are records of Cadre. Earlier releases did not record whether a tool may write. */
export function isWrite({ kind, name, use }: CallEntry): boolean {
  return kind === 'tool' && !name.includes(':') && (use?.exclusive ?? !use);
}

export class CallJournal {
  private readonly entries: CallEntry[] = [];
  /** Indexes of the entries of each call, by the number of their try. */
  private readonly triesBy = new Map<string, number[]>();
  private readonly firstAt = new Map<string, CallEntry>();
  private readonly overtaken = new Set<string>();
  private readonly results = new Map<string, JournalRecord>();
  private readonly unpaid = new Set<string>();
  private known: KnownRecords = new Map();
  /** Size of the records that this journal has added to `known`. */
  private addedBytes = 0;
  private totals = NO_TOTALS;
  private chosenFolder: string | undefined;
  private opening: Promise<void> | undefined;
  private writing: Promise<unknown> = Promise.resolve();

  /** `action`: idempotency key of the action. `team`: the writer's team, by which `prune` recognises its records. */
  constructor(
    private readonly artifacts: CallStore,
    readonly action: string,
    private readonly agent: string,
    private readonly team?: Omit<OwnerNote, 'id'> | undefined,
    private readonly cache?: RecordCache | undefined,
  ) {}

  /** Computed when the first call needs it, because most steps of a batch make none. */
  private get folder(): string {
    return (this.chosenFolder ??= chooseCallFolder(this.action, this.agent));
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
    return this.triesBy.get(call)?.length ?? 0;
  }

  findEntry(call: string, tryNumber: number): CallEntry | undefined {
    return this.entries[this.triesBy.get(call)?.[tryNumber - 1] ?? -1];
  }

  /** Returns the first entry at a place of a conversation. */
  entryAt(place: string): CallEntry | undefined {
    return this.firstAt.get(place);
  }

  /** Leaves the records of a conversation to the next reader in this process. */
  keepInCache(): void {
    if (this.firstAt.size > 0) this.cache?.keep(this.folder, this.known);
  }

  /**
   * Writes an entry. Returns false if another attempt has begun the same call. In that case nothing is
   * written, and the other entry is added to {@link begun}. Throws {@link Overtaken}.
   */
  begin(entry: CallEntry): Promise<boolean> {
    // Write one entry at a time, so that there is never a gap, even if the worker dies.
    const written = this.writing.then(() => this.append(entry));
    this.writing = written.catch(() => undefined);
    return written;
  }

  async recall(call: string): Promise<JournalRecord | undefined> {
    const record = this.results.get(call) ?? ((await this.read(call)) as JournalRecord | undefined);
    if (record !== undefined) this.results.set(call, record);
    return record;
  }

  /** Frees the memory of a call's record. The next {@link recall} reads it from the store. */
  release(call: string): void {
    this.results.delete(call);
    this.known.delete(call);
  }

  /**
   * Stores the result of a call, which must be plain JSON. Returns the stored record, which is that of another
   * attempt if it was first.
   */
  async record(call: string, record: JournalRecord): Promise<JournalRecord> {
    const content = Buffer.from(JSON.stringify(record));
    const stored = await this.write(call, content);
    // A store may return a copy.
    const standing = content.equals(stored) ? record : (this.parse(call, stored) as JournalRecord);
    this.results.set(call, standing);
    return standing;
  }

  /** Records that the call of this entry was certainly not charged, because it failed or never began. */
  async markUnpaid(entry: CallEntry, why?: 'neverBegun'): Promise<void> {
    const mark = unpaidMarkName(entry);
    this.unpaid.add(mark);
    await this.write(mark, Buffer.from(why === undefined ? '' : JSON.stringify({ [why]: true })));
  }

  /** Records that a write tool has thrown an error which ends its attempt. Such a call gets no record. */
  async markThrown(entry: CallEntry): Promise<void> {
    await this.write(thrownMarkName(entry), Buffer.alloc(0));
  }

  async hasThrown(entry: CallEntry): Promise<boolean> {
    return (await this.readContent(thrownMarkName(entry))) !== undefined;
  }

  /** Returns true if this try was stopped before anything was sent or run. */
  async hasNeverBegun(entry: CallEntry): Promise<boolean> {
    if ((await this.recall(entry.call))?.try === entry.try) return false;
    // The mark of a call that failed is empty.
    const mark = await this.readContent(unpaidMarkName(entry));
    return mark !== undefined && mark.byteLength > 0;
  }

  async isMarkedUnpaid(entry: CallEntry): Promise<boolean> {
    const mark = unpaidMarkName(entry);
    return this.unpaid.has(mark) || (await this.readContent(mark)) !== undefined;
  }

  /** Records the estimated usage of an aborted call. It has its own name, so no reader takes it for a result. */
  async recordEstimate(entry: CallEntry, usage: ModelUsage): Promise<void> {
    await this.write(estimateName(entry), Buffer.from(JSON.stringify({ usage })));
  }

  /** Returns undefined unless the call of this entry was aborted, and its worker lived to record that. */
  async readEstimate(entry: CallEntry): Promise<ModelUsage | undefined> {
    if (entry.kind !== 'model') return undefined;
    const record = (await this.read(estimateName(entry))) as Pick<JournalRecord, 'usage'> | undefined;
    return record?.usage;
  }

  /** The usage that the latest totals contain. */
  get totalUsage(): readonly ModelUsage[] {
    return this.totals.usage;
  }

  /** Returns the entries that the latest totals leave out. */
  listUncounted(): CallEntry[] {
    return this.uncountedIndexes().map((index) => this.entries[index] as CallEntry);
  }

  /** Returns true if the latest totals contain the result of this try. */
  isCounted(call: string, tryNumber: number): boolean {
    const index = this.triesBy.get(call)?.[tryNumber - 1] ?? Infinity;
    return index < this.totals.entries && this.totals.open?.includes(index) !== true;
  }

  /** Returns the usage of all calls. Calls without a result count with their estimate, or else their reservation. */
  async readUsage(): Promise<JournalUsage> {
    await this.open();
    const { totalUsage } = this;
    const entries = this.listUncounted();
    const calls = [...new Set(entries.map(({ call }) => call))];
    await Promise.all(calls.map((call) => this.recall(call)));
    const lost = entries.filter((entry) => this.resultOf(entry) === undefined);
    const seen = entries.flatMap((entry) => this.resultOf(entry)?.usage ?? []);
    const unpaid = await Promise.all(lost.map((entry) => this.isMarkedUnpaid(entry)));
    const unseen = lost.filter((_, index) => !unpaid[index]);
    const estimates = new Map<CallEntry, ModelUsage>();
    const assumed = await Promise.all(
      unseen
        .filter(({ kind }) => kind === 'model')
        .map(async (entry) => {
          const estimate = await this.readEstimate(entry);
          if (estimate !== undefined) estimates.set(entry, estimate);
          return estimate ?? reservedUsage(entry);
        }),
    );
    return { usage: addUsage(totalUsage, seen, assumed), unseen, estimates };
  }

  async usage(): Promise<ModelUsage[]> {
    return (await this.readUsage()).usage;
  }

  private uncountedIndexes(): number[] {
    const { entries, open = [] } = this.totals;
    return [...open, ...Array.from({ length: this.entries.length - entries }, (_, index) => entries + index)];
  }

  /** Returns the result of this try, if it has been read or written. */
  private resultOf({ call, try: number }: CallEntry): JournalRecord | undefined {
    const record = this.results.get(call);
    return record?.try === number ? record : undefined;
  }

  private nextTotals(): Totals {
    const open: number[] = [];
    const usage: ModelUsage[] = [];
    for (const index of this.uncountedIndexes()) {
      const entry = this.entries[index] as CallEntry;
      const record = this.resultOf(entry);
      if (record?.usage !== undefined) usage.push(record.usage);
      if (record === undefined && !this.unpaid.has(unpaidMarkName(entry))) open.push(index);
    }
    const totals = { entries: this.entries.length, usage: addUsage(this.totals.usage, usage) };
    return open.length === 0 ? totals : { ...totals, open };
  }

  private async append(entry: CallEntry): Promise<boolean> {
    const id = randomUUID();
    for (;;) {
      if (entry.place !== undefined && this.overtaken.has(conversationAt(entry.place))) throw new Overtaken();
      if (this.countTries(entry.call) >= entry.try) return false;
      const name = entryName(this.entries.length + 1);
      const totals = entry.transcript?.after === undefined ? undefined : this.nextTotals();
      const own: BegunEntry = { ...entry, ...omitUndefined({ totals }), id, format: FORMAT };
      const content = Buffer.from(JSON.stringify(this.entries.length === 0 ? this.withOwner(own) : own));
      const standing = this.parse(name, await this.write(name, content)) as BegunEntry;
      this.add(standing);
      if (standing.id === id) return true;
      if (standing.place !== undefined) this.overtaken.add(conversationAt(standing.place));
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
    this.chosenFolder = folders[found];
    const cached = this.cache?.take(this.folder);
    const before = cached?.get(entryName(1));
    // The records may have been deleted, and written again under the same names.
    const isSame = cached !== undefined && before !== undefined && Buffer.compare(before, first) === 0;
    this.known = isSame ? cached : new Map([[entryName(1), first]]);
    const next = (offset = 0): string => entryName(this.entries.length + 1 + offset);
    for (let content = this.known.get(next()); content !== undefined; content = this.known.get(next()))
      this.add(this.parse(next(), content) as CallEntry);
    for (let length = 1; ; length = Math.min(PARALLEL_READS, length * 4)) {
      const read = await Promise.all(Array.from({ length }, (_, offset) => this.read(next(offset))));
      for (const entry of read) {
        if (entry === undefined) return;
        this.add(entry as CallEntry);
      }
    }
  }

  private add(entry: CallEntry): void {
    const tries = this.triesBy.get(entry.call) ?? [];
    tries[entry.try - 1] = this.entries.push(entry) - 1;
    this.triesBy.set(entry.call, tries);
    if (entry.place !== undefined && !this.firstAt.has(entry.place)) this.firstAt.set(entry.place, entry);
    this.totals = entry.totals ?? this.totals;
  }

  private async read(name: string): Promise<unknown> {
    const content = await this.readContent(name);
    return content === undefined ? undefined : this.parse(name, content);
  }

  private async readContent(name: string): Promise<Uint8Array | undefined> {
    return this.remember(name, this.known.get(name) ?? (await this.artifacts.recall(this.pathTo(name))));
  }

  private async write(name: string, content: Uint8Array): Promise<Uint8Array> {
    return this.remember(name, await this.artifacts.record(this.pathTo(name), content));
  }

  private remember<Content extends Uint8Array | undefined>(name: string, content: Content): Content {
    if (content === undefined || this.cache === undefined || this.known.has(name)) return content;
    this.addedBytes += content.byteLength;
    // The cache would refuse the records, so they would only double the memory of large results, such as pictures.
    if (this.addedBytes > this.cache.maximumBytes) this.known.clear();
    else this.known.set(name, content);
    return content;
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

/** Returns the reservation of a call as its usage. Its input tokens are unknown and count as 0. */
export function reservedUsage({ name, reserves = NOTHING }: CallEntry): ModelUsage {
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

function thrownMarkName({ call, try: number }: CallEntry): string {
  return `${call}.thrown-${number}`;
}

function estimateName({ call, try: number }: CallEntry): string {
  return `${call}.aborted-${number}`;
}

function padNumber(number: number): string {
  return String(number).padStart(6, '0');
}
