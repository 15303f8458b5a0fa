/**
 * Maps. Their keys behave like the values of an OR-Set. If values are set concurrently under a key, an
 * LWW-Map returns the last one, and an OR-Map returns all.
 */
import { type FieldProblem, type Json } from '../../values/json';
import {
  type Removal,
  isRemoval,
  keyProblems,
  operationProblems,
  put,
  remove,
  termProblems,
  valueProblems,
} from '../collection';
import { type CrdtType, type EntryChange, NO_SIBLINGS, type Writing } from '../crdt-type';
import { type Entries, type Sibling, inOrder, valueOf, winner } from '../sibling';
import { isStale } from './registers';
import { omitUndefined } from '../../values/omit-undefined';

/**
 * Sets `value` under the key `set`. `term`: the term of the leader that decided the value, if there is one.
 */
export interface MapAssignment {
  readonly set: string;
  readonly value: Json;
  readonly term?: number;
}

/** A map in which each key behaves like an LWW-Register. */
export const lwwMap: CrdtType<MapAssignment | Removal, Record<string, Json>> = {
  problems: settingProblems,
  effect: settingEffect,
  value: (entries) => record(entries, (siblings) => valueOf(winner(siblings))),
};

/** A map with all values that were set concurrently under a key. Usually there is only one. */
export const orMap: CrdtType<MapAssignment | Removal, Record<string, Json[]>> = {
  problems: settingProblems,
  effect: settingEffect,
  value: (entries) => record(entries, (siblings) => siblings.map(valueOf)),
};

function settingEffect(
  entries: Entries,
  operation: MapAssignment | Removal,
  on: Writing,
): EntryChange | undefined {
  if (isRemoval(operation)) return remove(entries, operation);
  const { set: key, value, term } = operation;
  if (isStale(entries.get(key) ?? NO_SIBLINGS, term)) return undefined;
  return put(entries, { key, value, ...omitUndefined({ term }) }, on);
}

function settingProblems(operation: unknown): FieldProblem[] {
  return operationProblems(operation, ({ set, value, term }) => [
    ...keyProblems('set', set),
    ...valueProblems('value', value),
    ...termProblems(term),
  ]);
}

function record<Value>(
  entries: Entries,
  read: (siblings: readonly Sibling[]) => Value,
): Record<string, Value> {
  return Object.fromEntries(inOrder(entries).map(([key, siblings]) => [key, read(siblings)]));
}
