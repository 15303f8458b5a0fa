/**
 * The latest events of a replica, which a run passes to the next one. The last event of a run and the first event of
 * the next one both contain the whole state. A reader that has a recent state skips both, and asks for the journal.
 */
import { encodeContext } from '../knowledge-json';
import { isDeeperThan, jsonBytes } from '../../values/json';
import { type AgentEvent, type AgentState, gossipEvent, rememberedEvent, snapshotOf } from './replica-state';

/** An event as JSON. */
type JournalEntry =
  | { readonly type: 'remembered' | 'heard'; readonly at: number; readonly message: unknown }
  | Exclude<AgentEvent, { readonly message: unknown }>;

export interface JournalJson {
  /** The journal has all events after this time, in ms since 1970. */
  readonly after: number;
  readonly entries: readonly JournalEntry[];
}

/** The events between a reader's state and the start of a run. */
export interface MissedEvents {
  readonly entries: readonly JournalEntry[];
  /** Identifies the state at the start of the run. */
  readonly fingerprint: string;
  readonly earlierRun: string | undefined;
}

/** Size as JSON. It fits into one payload together with the largest state. See `MERGED_MAXIMUM_BYTES`. */
const JOURNAL_MAXIMUM_BYTES = 48 * 1024;
/** In ms. */
const ENTRY_MAXIMUM_AGE = 10 * 60_000;
/** A smaller snapshot is cheaper to download than to avoid, because Temporal Cloud bills each query. */
const SNAPSHOT_MINIMUM_BYTES = 16 * 1024;
/** A deeper message could make the input of the next run too deep to serialize. */
const ENTRY_MAXIMUM_DEPTH = 100;

export class Journal {
  private after: number;
  private readonly kept: { readonly entry: JournalEntry; readonly bytes: number }[] = [];
  private bytes = 0;
  private readonly fingerprint: string;

  /** `state` and `now`: at the start of the run. `inherited`: the journal of the earlier run, if it has passed one. */
  constructor(
    state: AgentState,
    now: number,
    private readonly inherited?: JournalJson,
  ) {
    this.fingerprint = makeFingerprint(state);
    this.after = inherited?.after ?? now;
    for (const entry of inherited?.entries ?? []) this.keep(entry);
  }

  add(event: AgentEvent): void {
    this.keep('message' in event ? { type: event.type, at: event.at, message: event.message } : event);
  }

  /** Returns the events of earlier runs after the time `after`, or undefined if some of them are no longer kept. */
  listMissed(after: number, earlierRun: string | undefined): MissedEvents | undefined {
    const { inherited, fingerprint } = this;
    if (inherited === undefined || after < inherited.after) return undefined;
    return { entries: inherited.entries.filter(({ at }) => at > after), fingerprint, earlierRun };
  }

  /** Returns the journal for the next run. It omits old events, so that a removed value is not copied from run to run. */
  handOver(now: number): JournalJson {
    const all = this.kept.map(({ entry }) => entry);
    const lastOld = all.findLast(({ at }) => at < now - ENTRY_MAXIMUM_AGE);
    const after = Math.max(this.after, lastOld?.at ?? 0);
    return { after, entries: all.filter(({ at }) => at > after) };
  }

  private keep(entry: JournalEntry): void {
    const bytes = isDeeperThan(entry, ENTRY_MAXIMUM_DEPTH) ? JOURNAL_MAXIMUM_BYTES + 1 : jsonBytes(entry);
    this.kept.push({ entry, bytes });
    this.bytes += bytes;
    while (this.bytes > JOURNAL_MAXIMUM_BYTES) {
      const oldest = this.kept.shift() as (typeof this.kept)[number];
      this.bytes -= oldest.bytes;
      this.after = Math.max(this.after, oldest.entry.at);
    }
  }
}

export function needsJournal(state: AgentState): boolean {
  return jsonBytes(snapshotOf(state)) >= SNAPSHOT_MINIMUM_BYTES;
}

export function decodeEntry(entry: JournalEntry): AgentEvent {
  if (!('message' in entry)) return entry;
  return (entry.type === 'heard' ? gossipEvent : rememberedEvent)(entry.message, entry.at);
}

/** Returns a short text that differs if one of two states has missed or refused a message. */
export function makeFingerprint({ replica, ids, remembered, refused, unread }: AgentState): string {
  return JSON.stringify([
    replica.id,
    encodeContext(replica.context),
    ids.at(-1),
    remembered,
    refused,
    unread.length,
  ]);
}
