/** A replica of a cadre's knowledge outside of Temporal, such as on a laptop or in a browser. */
import type { Remember } from '../core/crdt/replicas/replica-messages';
import { writerOf } from '../core/crdt/replicas/members';
import { type ObservedWrites, type WriterReport, lostBranch, writtenBy } from '../core/crdt/replicas/pauses';
import { separateBranch } from '../core/crdt/branch';
import { type Dot, type ReplicaId, type VersionVector } from '../core/crdt/causal-context';
import { type KnowledgeOf, type Port, dotsAt, knowledgeOf } from '../core/crdt/handles';
import { type Place, mayJoin } from '../core/crdt/knowledge';
import {
  type ContextJson,
  type KnowledgeJson,
  decodeContext,
  decodeKnowledge,
  encodeContext,
  encodeKnowledge,
} from '../core/crdt/knowledge-json';
import {
  MAX_ENTRIES_EXPECTED,
  type Operation,
  type ReplicaJson,
  ReplicaState,
  checkOperation,
  isMaxEntries,
} from '../core/crdt/replica';
import { type KeyReversal, applyReversals, trackKeys } from '../core/crdt/reversal';
import type { Entries } from '../core/crdt/sibling';
import { inputInvalid } from '../core/errors/failures';
import { type KnownOptions, refuseUnknownOptions } from '../core/errors/ignored-options';
import { isRecord } from '../core/values/json';
import { writeClaims } from './write-claims';

export interface ReplicaOptions {
  /**
   * Maximum number of entries in a set, map or log. The oldest are removed first, also those of other replicas. From 1 to
   * 1,000,000. Default: no entry is removed.
   */
  readonly maxEntries?: number;
  /** Clock in ms since 1970. Default: `Date.now`. */
  readonly now?: () => number;
}

/**
 * `known`: number of writes of each replica of the cadre at a time of the server's clock, in ms since 1970.
 */
export interface ReplicaFileJson extends ReplicaJson {
  readonly known?: Readonly<Record<ReplicaId, readonly [written: number, at: number]>>;
}

/**
 * Name of a replica, which readers of its writes see: 1 to 60 characters without ":" and control characters.
 */
const NAME = /^[^\p{Cc}\p{Cs}:]{1,60}$/u;

const OPTIONS: KnownOptions<ReplicaOptions> = { maxEntries: true, now: true };

/**
 * A replica in memory. It only learns about changes elsewhere when it merges them, and can be written to
 * while offline. Two replicas that have exchanged their deltas contain the same data, in whatever order they
 * did so.
 *
 * Every replica writes under its own id, which consists of a name and random digits. A loaded replica keeps
 * its id if no other copy has written since it was saved (see `write-claims.ts`). Otherwise it gets a new
 * one.
 */
export class Replica {
  /** The shared sets, maps, logs and other data types. */
  readonly knowledge: KnowledgeOf<'now'>;
  private readonly now: () => number;
  private readonly maxEntries: number | undefined;
  private readonly observed = new Map<ReplicaId, ObservedWrites>();

  /**
   * `phase`: only a replica in the phase `writes` may write under the id of its state. Others must first take
   * the claim for that id, or get a new id.
   */
  private constructor(
    private state: ReplicaState,
    private phase: 'writes' | 'saved' | 'loaded',
    { maxEntries, now = Date.now }: ReplicaOptions,
  ) {
    if (maxEntries !== undefined && !isMaxEntries(maxEntries))
      throw inputInvalid('`maxEntries`', MAX_ENTRIES_EXPECTED, maxEntries);
    this.now = now;
    this.maxEntries = maxEntries;
    const write = (operation: Operation): void => this.apply(operation);
    const port: Port<'now'> = {
      write,
      // Return a copy, so that callers cannot change the replica's data.
      read: <Value>(place: Place, value: (entries: Entries) => Value): Value =>
        structuredClone(value(state.entries(place))),
      remove(place, key) {
        const dots = dotsAt(state.entries(place), key);
        if (dots.length > 0) write({ ...place, remove: key, dots });
        return dots.length > 0;
      },
    };
    this.knowledge = knowledgeOf(port);
  }

  /** Creates an empty replica. Throws InputInvalid. */
  static create(name: string, options: ReplicaOptions = {}): Replica {
    refuseUnknownOptions('Replica.create', options, OPTIONS);
    return new Replica(ReplicaState.create(newId(name)), 'writes', options);
  }

  /** Loads a replica from the parsed JSON of {@link toJSON}. Throws InputInvalid if it is not valid. */
  static load(json: unknown, options: ReplicaOptions = {}): Replica {
    refuseUnknownOptions('Replica.load', options, OPTIONS);
    const state = ReplicaState.read(json);
    // Throws if the id contains an invalid name.
    newId(writerOf(state.id));
    const replica = new Replica(state, 'loaded', options);
    for (const [id, known] of observedIn(json)) replica.observed.set(id, known);
    return replica;
  }

  /**
   * Applies an operation in the format of messages. {@link knowledge} creates such operations. Throws
   * InputInvalid.
   */
  apply(operation: Operation): void {
    const checked = structuredClone(checkOperation(operation));
    this.beginWriting();
    this.state.apply(checked, this.now(), this.maxEntries);
  }

  /**
   * Applies the message of a task, as the replica of an agent does. Returns the reversals of its keys.
   * @internal
   */
  applyMessage({ operations, reversals = [] }: Pick<Remember, 'operations' | 'reversals'>): KeyReversal[] {
    if (reversals.length > 0) this.beginWriting();
    applyReversals(this.state, reversals, this.now());
    const listReversals = trackKeys(this.state, operations);
    for (const operation of operations) this.apply(operation);
    return listReversals();
  }

  /**
   * The id under which this replica writes. It changes when this replica writes after another copy of its
   * saved state has written.
   */
  get id(): string {
    if (this.phase === 'loaded') this.beginWriting();
    return this.state.id;
  }

  /** Number of operations that this replica has from each replica. */
  get versionVector(): VersionVector {
    return this.state.versionVector;
  }

  /** The operations that this replica has seen, as an argument for another replica's {@link delta}. */
  get seen(): ContextJson {
    return encodeContext(this.state.context);
  }

  /**
   * Returns the data that a replica with the context `seen` lacks, or everything without `seen`. Throws
   * InputInvalid.
   */
  delta(seen: ContextJson = {}): KnowledgeJson {
    return encodeKnowledge(this.state.since(decodeContext(seen, '`seen`')));
  }

  /**
   * Merges the {@link delta} of another replica. Merging it repeatedly has no further effect. Returns true if
   * it contained anything new. If it throws, nothing was merged. Throws InputInvalid if `delta` is not valid,
   * or was made for a replica that had {@link seen} more than this one, or has another value than this replica
   * for the same write. Throws ClockAhead if it was written more than a day ahead of this clock.
   */
  merge(delta: KnowledgeJson): boolean {
    const part = decodeKnowledge(delta, '`delta`');
    if (!mayJoin(this.state.knowledge, part)) {
      const missing = encodeContext(part.leftOut);
      throw inputInvalid('`delta`', 'made for what this replica has seen: it leaves out operations', missing);
    }
    const [, before] = this.last;
    const isNews = this.state.merge(part, this.now());
    // Another copy has written under this id and may write more, so get a new one.
    if (this.last[1] > before) this.renew();
    return isNews;
  }

  /**
   * Finds writes that `writers` have lost because the server was restored from a backup. Moves them to a new
   * replica id here, so that both the lost and the new writes can be merged. `CadreClient.exchange` calls
   * this first.
   */
  separateLost(writers: readonly WriterReport[]): void {
    for (const writer of writers) {
      const { replica } = writer;
      const observed = this.observed.get(replica);
      const now = { written: writtenBy(this.state.context, replica), at: Infinity };
      const lost =
        (observed === undefined ? undefined : lostBranch(writer, observed)) ?? lostBranch(writer, now);
      if (lost === undefined) continue;
      separateBranch(this.state.knowledge, lost);
      this.observed.delete(replica);
    }
  }

  /**
   * Records how many writes of `writers` the cadre had `seen` at a time of the server's clock, for a later
   * {@link separateLost}.
   */
  observe(writers: readonly WriterReport[], seen: ContextJson, at: number): void {
    const context = decodeContext(seen, '`seen`');
    for (const { replica } of writers) {
      const written = writtenBy(context, replica);
      if (written > (this.observed.get(replica)?.written ?? 0)) {
        this.observed.set(replica, { written, at });
      }
    }
  }

  /** Returns the data for {@link load}. */
  toJSON(): ReplicaFileJson {
    const known = [...this.observed].map(([id, { written, at }]) => [id, [written, at]] as const);
    const json = {
      ...this.state.toJSON(),
      ...(known.length === 0 ? {} : { known: Object.fromEntries(known) }),
    };
    if (this.phase === 'writes' && this.last[1] > 0 && writeClaims().leave(this.last)) this.phase = 'saved';
    return json;
  }

  private beginWriting(): void {
    if (this.phase !== 'writes' && !writeClaims().take(this.last)) this.renew();
    this.phase = 'writes';
  }

  private renew(): void {
    this.state = this.state.as(newId(writerOf(this.state.id)));
    this.phase = 'writes';
  }

  /** The last operation under the id of the state. */
  private get last(): Dot {
    const { id, context } = this.state;
    return [id, writtenBy(context, id)];
  }
}

/** Throws InputInvalid. */
function observedIn(json: unknown): [ReplicaId, ObservedWrites][] {
  const { known = {} } = isRecord(json) ? json : {};
  if (!isRecord(known)) throw inputInvalid('the replica.known', 'an object', known);
  return Object.entries(known).map(([id, pair]) => {
    if (!Array.isArray(pair) || pair.length !== 2 || !pair.every(Number.isSafeInteger)) {
      throw inputInvalid(`the replica.known.${id.slice(0, 100)}`, '[written, at]', pair);
    }
    const [written, at] = pair as [number, number];
    return [id, { written, at }];
  });
}

function newId(name: unknown): string {
  if (typeof name !== 'string' || !NAME.test(name)) {
    throw inputInvalid(
      "a replica's name",
      '1 to 60 characters, none of them ":" or a control character',
      name,
    );
  }
  const digits = [...crypto.getRandomValues(new Uint8Array(4))].map((byte) =>
    byte.toString(16).padStart(2, '0'),
  );
  return `${name}:${digits.join('')}`;
}
