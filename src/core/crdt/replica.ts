/**
 * A replica of shared knowledge. It applies operations and merges knowledge from other replicas. No other
 * writer may use its id.
 */
import { CadreError, inputInvalid } from '../errors/failures';
import { fieldMessage, isRecord } from '../values/json';
import {
  type CausalContext,
  type ReplicaId,
  type VersionVector,
  exceeds,
  nextCounter,
  unionOf,
  versionVector,
} from './causal-context';
import { findConflict } from './conflict';
import type { CrdtType, EntryChange } from './crdt-type';
import { copyEntries, flattenEntries } from './entry-index';
import { CLOCK_START, type HybridTime, later, tick } from './hybrid-clock';
import {
  type Knowledge,
  type Place,
  copyKnowledge,
  deltaOf,
  eachKey,
  entriesAt,
  join,
  mayJoin,
  noKnowledge,
  since,
} from './knowledge';
import { type KnowledgeJson, decodeKnowledge, encodeKnowledge } from './knowledge-json';
import { LayeredMap } from './layered-map';
import { type Replaceable, type SavedRead, selectIrreplaceable } from './replaceable';
import type { Entries, Sibling } from './sibling';
import { CRDT_NAMES, CRDT_TYPES, type CrdtName, type OperationOf, type ValueOf, isCrdtName } from './types';

/** An operation and the CRDT that it changes. */
export type Operation = Place &
  OperationOf<CrdtName> & {
    /**
     * Present if the written value joins those under its key, because another step wrote them concurrently.
     * @internal
     */
    readonly concurrent?: true;
    /**
     * Present if the agent had read the key. The task's save turns it into `replaces`.
     * @internal
     */
    readonly read?: SavedRead;
    /**
     * The saved values that the write replaces, in the types that keep concurrent values. Default: all.
     * @internal
     */
    readonly replaces?: Replaceable;
    /**
     * The collection then keeps at most this number of entries. Default: no entry is dropped.
     * @internal
     */
    readonly maxEntries?: number;
    /**
     * The agent that has made the change. The task's save adds it.
     * @internal
     */
    readonly author?: string;
  };

/** A replica as JSON. */
export interface ReplicaJson {
  readonly version: 1;
  readonly id: ReplicaId;
  readonly time: HybridTime;
  readonly knowledge: KnowledgeJson;
}

/** The number of votes whose copies Cadre keeps. Up to 0.7.0, it was the default for all collections. */
export const MAX_ENTRIES = 2000;
/** Upper limit for `maxEntries`. */
const MAX_ENTRIES_LIMIT = 1_000_000;
export const MAX_ENTRIES_EXPECTED = `a whole number from 1 to ${MAX_ENTRIES_LIMIT}`;
/** Maximum time that merged operations may be ahead of the local clock, in ms. */
export const CLOCK_AHEAD_MAXIMUM = 24 * 60 * 60 * 1000;
/** Maximum length of a CRDT's name, in characters. */
const NAME_MAXIMUM_LENGTH = 200;

export class ReplicaState {
  private constructor(
    readonly id: ReplicaId,
    private time: HybridTime,
    readonly knowledge: Knowledge,
  ) {}

  static create(id: ReplicaId): ReplicaState {
    return new ReplicaState(id, CLOCK_START, noKnowledge('all'));
  }

  /** Restores a replica from the result of {@link toJSON}. Throws InputInvalid. */
  static read(json: unknown, what = 'the replica'): ReplicaState {
    const { version, id, time, knowledge } = isRecord(json) ? json : {};
    if (version !== 1) throw inputInvalid(`${what}.version`, '1, the version that this build reads', version);
    if (typeof id !== 'string') throw inputInvalid(`${what}.id`, 'a text', id);
    if (!isTime(time)) throw inputInvalid(`${what}.time`, '[ms, logical]', time);
    const read = decodeKnowledge(knowledge, `${what}.knowledge`);
    if (read.reach !== 'all') throw inputInvalid(`${what}.knowledge.reach`, 'all', read.reach);
    return new ReplicaState(id, time, read);
  }

  /** Returns a replica with the same knowledge and another id. */
  as(id: ReplicaId): ReplicaState {
    return new ReplicaState(id, this.time, this.knowledge);
  }

  /** Returns an independent replica with the same knowledge. */
  copy(id: ReplicaId): ReplicaState {
    return new ReplicaState(id, this.time, copyKnowledge(this.knowledge));
  }

  /**
   * Returns a replica that holds only its changes to this one, and so do its copies. This one must not change any more.
   * @internal
   */
  layer(): ReplicaState {
    const knowledge = copyKnowledge(this.knowledge, (named) => new LayeredMap(named));
    return new ReplicaState(this.id, this.time, knowledge);
  }

  /**
   * Returns a replica without layers. It shares unchanged collections with this one, so neither may change any more.
   * @internal
   */
  flatten(): ReplicaState {
    const knowledge = copyKnowledge(
      this.knowledge,
      (named) => new Map([...named].map(([name, entries]) => [name, flattenEntries(entries)])),
    );
    return new ReplicaState(this.id, this.time, knowledge);
  }

  /**
   * Returns a copy in which the collections with these `names` are those of `other`.
   * @internal
   */
  overlay(other: ReplicaState, names: readonly string[]): ReplicaState {
    const { crdts } = copyKnowledge(this.knowledge);
    for (const type of CRDT_NAMES) {
      const named = crdts.get(type) ?? new Map<string, Entries>();
      for (const name of names) {
        const entries = entriesAt(other.knowledge, { type, name });
        if (entries === undefined) named.delete(name);
        else named.set(name, copyEntries(entries));
      }
      if (named.size > 0) crdts.set(type, named);
      else crdts.delete(type);
    }
    const knowledge = { ...noKnowledge('all'), crdts, context: unionOf(this.context, other.context) };
    return new ReplicaState(this.id, later(this.time, other.time), knowledge);
  }

  /** The number of this replica's last write, or 0. */
  get lastWrite(): number {
    return nextCounter(this.context, this.id) - 1;
  }

  get context(): CausalContext {
    return this.knowledge.context;
  }

  get versionVector(): VersionVector {
    return versionVector(this.context);
  }

  /**
   * Applies an operation at `now` (ms since 1970). Check the operation with {@link checkOperation} first.
   * Returns the operation's delta, or undefined if it changes nothing, such as removing a missing entry.
   * Throws InputInvalid if a counter would exceed its maximum. `isConcurrent` selects the values under the
   * written key that stay next to the new one. Default: as the operation says.
   */
  apply(
    operation: Operation,
    now: number,
    maxEntries: number = operation.maxEntries ?? Infinity,
    isConcurrent: ((sibling: Sibling) => boolean) | undefined = selectConcurrent(operation),
  ): Knowledge | undefined {
    const { type, name, author } = operation;
    const dot = [this.id, nextCounter(this.context, this.id)] as const;
    const entries = entriesAt(this.knowledge, { type, name }) ?? NO_ENTRIES;
    const effect = typeOf(type).effect(entries, operation, { dot, maxEntries });
    if (effect === undefined) return undefined;
    const signed = effect.write ? { ...effect, write: { ...effect.write, author } } : effect;
    return this.write({ type, name }, isConcurrent ? keeping(signed, isConcurrent) : signed, now);
  }

  /**
   * Makes one write under the next dot, and returns its delta. `time`: the time of the written value. Default: now.
   * @internal
   */
  write(place: Place, effect: EntryChange, now: number, time?: HybridTime): Knowledge {
    this.time = tick(this.time, now);
    const delta = deltaOf(place, effect, [this.id, nextCounter(this.context, this.id)], time ?? this.time);
    join(this.knowledge, delta);
    return delta;
  }

  /**
   * Merges knowledge from another replica. Returns true if any of it was new. Ignores a part that was made
   * for a replica with more knowledge. Throws ClockAhead, without merging anything, if a time is more than
   * 24 hours after `now`. Such a write would win over all others until that time.
   * Throws InputInvalid, also without merging, if both have different writes with the same dot, unless
   * `refusesConflict` returns false.
   */
  merge(from: Knowledge, now: number, refusesConflict: () => boolean = () => true): boolean {
    checkTimes(from, now);
    if (!mayJoin(this.knowledge, from)) return false;
    const conflict = findConflict(this.knowledge, from);
    if (conflict !== undefined && refusesConflict()) throw conflict;
    const isNews = exceeds(from.context, this.context);
    const { added } = join(this.knowledge, from);
    for (const [, , ms, logical] of added) this.time = later(this.time, [ms, logical]);
    return isNews;
  }

  /** Returns the knowledge that a replica with the context `seen` lacks. */
  since(seen: CausalContext): Knowledge {
    return since(this.knowledge, seen);
  }

  value<Name extends CrdtName>(type: Name, name: string): ValueOf<Name> {
    return typeOf(type).value(this.entries({ type, name })) as ValueOf<Name>;
  }

  entries(place: Place): Entries {
    return entriesAt(this.knowledge, place) ?? NO_ENTRIES;
  }

  toJSON(): ReplicaJson {
    return { version: 1, id: this.id, time: this.time, knowledge: encodeKnowledge(this.knowledge) };
  }
}

const NO_ENTRIES: Entries = new Map();

/** Returns true for the types whose readers get all concurrent values of a key. */
export function keepsConcurrent({ type }: Place): boolean {
  return type === 'orMap' || type === 'mvRegister';
}

/** Returns undefined if the operation replaces all values under its key. */
function selectConcurrent(operation: Operation): ((sibling: Sibling) => boolean) | undefined {
  if (!keepsConcurrent(operation)) return undefined;
  return operation.concurrent ? () => true : operation.replaces && selectIrreplaceable(operation.replaces);
}

function keeping(effect: EntryChange, stays: (sibling: Sibling) => boolean): EntryChange {
  const replaces = [...effect.replaces].map(
    ([key, siblings]) =>
      [key, key === effect.write?.key ? siblings.filter((one) => !stays(one)) : siblings] as const,
  );
  return { ...effect, replaces };
}

/** Adds the author to a write. Removals store nothing, and a counter stores one total per replica. */
export function withAuthor(operation: Operation, author: string): Operation {
  return 'remove' in operation || 'by' in operation ? operation : { ...operation, author };
}

export function isMaxEntries(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 1 && (value as number) <= MAX_ENTRIES_LIMIT;
}

/** Returns `candidate` as an operation. Throws InputInvalid, which names the field. */
export function checkOperation(candidate: unknown): Operation {
  if (!isRecord(candidate)) throw inputInvalid('an operation on knowledge', 'an object', candidate);
  const { type, name, maxEntries, author = '' } = candidate;
  if (!isCrdtName(type)) throw inputInvalid('`type`', `one of ${CRDT_NAMES.join(', ')}`, type);
  if (typeof name !== 'string' || name.length > NAME_MAXIMUM_LENGTH) {
    throw inputInvalid('`name`', `a text of at most ${NAME_MAXIMUM_LENGTH} characters`, name);
  }
  if (maxEntries !== undefined && !isMaxEntries(maxEntries))
    throw inputInvalid('`maxEntries`', MAX_ENTRIES_EXPECTED, maxEntries);
  if (typeof author !== 'string') throw inputInvalid('`author`', "an agent's name", author);
  const [problem] = typeOf(type).problems(candidate);
  if (problem === undefined) return candidate as unknown as Operation;
  throw new CadreError('InputInvalid', `${fieldMessage(candidate, problem)} (${type} "${name}")`);
}

/** Throws ClockAhead if `knowledge` contains a write from too far in the future. */
function checkTimes(knowledge: Knowledge, now: number): void {
  for (const { siblings } of eachKey(knowledge)) {
    for (const sibling of siblings)
      if (sibling[2] > now + CLOCK_AHEAD_MAXIMUM) throw clockAhead(sibling, now);
  }
}

function clockAhead([replica, , ms]: Sibling, now: number): CadreError {
  const hours = Math.round((ms - now) / 3_600_000);
  return new CadreError(
    'ClockAhead',
    `The replica "${replica.slice(0, 60)}" wrote at ${new Date(Math.min(ms, 8.64e15)).toISOString()}, ${hours} hours after the clock here (${new Date(now).toISOString()})`,
  );
}

function typeOf(type: CrdtName): CrdtType {
  return CRDT_TYPES[type];
}

function isTime(value: unknown): value is HybridTime {
  return (
    Array.isArray(value) &&
    value.length === 2 &&
    value.every((part) => Number.isSafeInteger(part) && (part as number) >= 0)
  );
}
