/** The API for shared knowledge: named counters, registers, sets, maps and logs. */
import type { Json } from '../values/json';
import { inputInvalid } from '../errors/failures';
import { elementKey, valueProblems } from './collection';
import type { Place } from './knowledge';
import type { Operation } from './replica';
import { type Entries, dotOf, newest, valueOf, winner } from './sibling';
import { CRDT_TYPES } from './types';
import { omitUndefined } from '../values/omit-undefined';

/** Whether reads return a value (`now`) or a promise (`later`). */
export type Mode = 'now' | 'later';
export type Reading<M extends Mode, Value> = M extends 'now' ? Value : Promise<Value>;

/** Connects the API to the storage of knowledge. */
export interface Port<M extends Mode> {
  /** Throws InputInvalid if the operation is invalid. */
  write(operation: Operation): void;
  /** `key`: present if the result shows only the values under this key of a map. */
  read<Value>(place: Place, value: (entries: Entries) => Value, key?: string): Reading<M, Value>;
  /** Removes the entry under `key`. Returns true if there was one. */
  remove(place: Place & { type: 'orSet' | 'lwwMap' | 'orMap' }, key: string): Reading<M, boolean>;
  /** Receives the error for an invalid argument, before it is thrown. */
  readonly onInvalid?: (error: unknown) => void;
}

/**
 * Named CRDTs. Each kind has separate names: `counter('x')` and `set('x')` are different. Values are JSON of
 * up to 8 KiB. Methods that write throw InputInvalid for any other value.
 */
export interface KnowledgeOf<M extends Mode> {
  /** A counter (PN-Counter). */
  counter(name: string): CounterOf<M>;
  /** A counter that only grows (G-Counter). */
  growOnlyCounter(name: string): Omit<CounterOf<M>, 'decrement'>;
  /** A register with one value (LWW-Register). If values are assigned concurrently, the last one wins. */
  register(name: string): RegisterOf<M>;
  /** A register that keeps all values that were assigned concurrently (MV-Register). */
  multiValueRegister(name: string): MultiValueRegisterOf<M>;
  /**
   * A set of values, compared by content (OR-Set). If a value is added and removed concurrently, it stays.
   */
  set(name: string): SetOf<M>;
  /** A set without removal (G-Set). */
  growOnlySet(name: string): Omit<SetOf<M>, 'remove'>;
  /** A map that keeps all values that were set concurrently under a key (OR-Map). */
  map(name: string): MultiValueMapOf<M>;
  /** A map with one value per key (LWW-Map). If values are set concurrently, the last one wins. */
  lastWriteMap(name: string): MapOf<M>;
  /** A log, ordered by time. */
  log(name: string): LogOf<M>;
}

export interface CounterOf<M extends Mode> {
  /** Adds a whole number of 1 or more. Default 1. */
  increment(by?: number): void;
  /** Subtracts a whole number of 1 or more. Default 1. */
  decrement(by?: number): void;
  value(): Reading<M, number>;
}

export interface RegisterOf<M extends Mode> {
  /**
   * `term`: the term of the leader that decided the value. The call has no effect if the current value has a
   * later term.
   */
  assign(value: Json, options?: { readonly term?: number }): void;
  /** Undefined before the first assignment. */
  value(): Reading<M, Json | undefined>;
}

export interface MultiValueRegisterOf<M extends Mode> {
  assign(value: Json): void;
  /** Returns several values if they were assigned concurrently. */
  values(): Reading<M, Json[]>;
}

export interface SetOf<M extends Mode> {
  add(value: Json): void;
  /** Removes a value, unless it is added again concurrently. Returns true if the set contained it. */
  remove(value: Json): Reading<M, boolean>;
  has(value: Json): Reading<M, boolean>;
  /** Returns the values in the order in which they were last added. */
  values(): Reading<M, Json[]>;
}

export interface MapOf<M extends Mode> {
  /** `term`: see {@link RegisterOf.assign}. */
  set(key: string, value: Json, options?: { readonly term?: number }): void;
  /** Removes a key, unless it is set again concurrently. Returns true if the map contained it. */
  delete(key: string): Reading<M, boolean>;
  get(key: string): Reading<M, Json | undefined>;
  value(): Reading<M, Record<string, Json>>;
}

export interface MultiValueMapOf<M extends Mode> extends Omit<MapOf<M>, 'value'> {
  /**
   * Returns all values that were set concurrently, or an empty list if the key does not exist. `get` returns
   * the last one.
   */
  getAll(key: string): Reading<M, Json[]>;
  value(): Reading<M, Record<string, Json[]>>;
}

export interface LogOf<M extends Mode> {
  append(value: Json): void;
  /** Returns the values in the order in which they were appended. */
  values(): Reading<M, Json[]>;
}

/** Returns the API for the knowledge behind `port`. */
export function knowledgeOf<M extends Mode>(port: Port<M>): KnowledgeOf<M> {
  return {
    counter: (name) => counter(port, { type: 'pnCounter', name }),
    growOnlyCounter: (name) => counter(port, { type: 'gCounter', name }),
    register: (name) => ({
      assign: (value, { term } = {}) =>
        port.write({ type: 'lwwRegister', name, assign: value, ...omitUndefined({ term }) }),
      value: () => port.read({ type: 'lwwRegister', name }, CRDT_TYPES.lwwRegister.value),
    }),
    multiValueRegister: (name) => ({
      assign: (value) => port.write({ type: 'mvRegister', name, assign: value }),
      values: () => port.read({ type: 'mvRegister', name }, CRDT_TYPES.mvRegister.value),
    }),
    set: (name) => ({
      ...setOf(port, { type: 'orSet', name }),
      remove: (value) => port.remove({ type: 'orSet', name }, keyOfElement(port, value)),
    }),
    growOnlySet: (name) => setOf(port, { type: 'gSet', name }),
    map: (name) => ({
      ...mapOf(port, { type: 'orMap', name }),
      getAll: (key) =>
        port.read({ type: 'orMap', name }, (entries) => (entries.get(key) ?? []).map(valueOf), key),
      value: () => port.read({ type: 'orMap', name }, CRDT_TYPES.orMap.value),
    }),
    lastWriteMap: (name) => ({
      ...mapOf(port, { type: 'lwwMap', name }),
      value: () => port.read({ type: 'lwwMap', name }, CRDT_TYPES.lwwMap.value),
    }),
    log: (name) => ({
      append: (value) => port.write({ type: 'appendLog', name, append: value }),
      values: () => port.read({ type: 'appendLog', name }, CRDT_TYPES.appendLog.value),
    }),
  };
}

/** Returns the dots under `key`, which a removal needs. */
export function dotsAt(entries: Entries, key: string): (readonly [string, number])[] {
  return (entries.get(key) ?? []).map(dotOf);
}

function counter<M extends Mode>(
  port: Port<M>,
  place: Place & { type: 'pnCounter' | 'gCounter' },
): CounterOf<M> {
  return {
    increment: (by = 1) => port.write({ ...place, by: amount(port, by, place) }),
    decrement: (by = 1) => port.write({ ...place, by: -amount(port, by, place) }),
    value: () => port.read(place, CRDT_TYPES[place.type].value),
  };
}

/** Checks the amount of a counter operation. Throws InputInvalid. */
function amount(port: Pick<Port<Mode>, 'onInvalid'>, by: unknown, { name }: Place): number {
  if (Number.isSafeInteger(by) && (by as number) >= 1) return by as number;
  throw reported(
    port,
    inputInvalid('by', `a whole number of 1 or more (counter ${JSON.stringify(name)})`, by),
  );
}

/** Returns the key of a value in a set. Throws InputInvalid if a set cannot contain the value. */
function keyOfElement(port: Pick<Port<Mode>, 'onInvalid'>, value: unknown): string {
  const [problem] = valueProblems('value', value);
  if (problem !== undefined) throw reported(port, inputInvalid('value', problem[1], value));
  return elementKey(value as Json);
}

function reported({ onInvalid }: Pick<Port<Mode>, 'onInvalid'>, error: Error): Error {
  onInvalid?.(error);
  return error;
}

function setOf<M extends Mode>(
  port: Port<M>,
  place: Place & { type: 'orSet' | 'gSet' },
): Omit<SetOf<M>, 'remove'> {
  return {
    add: (value) => port.write({ ...place, add: value }),
    has: (value) => {
      const key = keyOfElement(port, value);
      return port.read(place, (entries) => entries.has(key));
    },
    values: () => port.read(place, CRDT_TYPES[place.type].value),
  };
}

function mapOf<M extends Mode>(
  port: Port<M>,
  place: Place & { type: 'orMap' | 'lwwMap' },
): Omit<MapOf<M>, 'value'> {
  const read = place.type === 'orMap' ? newest : winner;
  return {
    set: (key, value, { term } = {}) => port.write({ ...place, set: key, value, ...omitUndefined({ term }) }),
    delete: (key) => port.remove(place, key),
    get: (key) =>
      port.read(
        place,
        (entries) => {
          const siblings = entries.get(key);
          return siblings === undefined ? undefined : valueOf(read(siblings));
        },
        key,
      ),
  };
}
