/**
 * Registers. If values are assigned concurrently, an LWW-Register returns the last one, and an MV-Register
 * returns all.
 */
import { type FieldProblem, type Json, isRecord } from '../../values/json';
import { termProblems, valueProblems } from '../collection';
import { type CrdtType, type EntryChange, NO_SIBLINGS } from '../crdt-type';
import { type Entries, type Sibling, termOf, valueOf, winner } from '../sibling';
import { omitUndefined } from '../../values/omit-undefined';

/** Assigns the value `assign`. `term`: the term of the leader that decided the value, if there is one. */
export interface Assignment {
  readonly assign: Json;
  readonly term?: number;
}

const KEY = '';

/**
 * A register with one value. If values are assigned concurrently, the highest term wins, then the latest
 * hybrid time, then the replica id. An assignment with an older term than the current value has no effect.
 */
export const lwwRegister: CrdtType<Assignment> = {
  problems: assignmentProblems,
  effect: (entries, operation) => assign(entries, operation),
  value(entries) {
    const siblings = entries.get(KEY);
    return siblings === undefined ? undefined : valueOf(winner(siblings));
  },
};

export const mvRegister: CrdtType<Assignment, Json[]> = {
  problems: assignmentProblems,
  effect: (entries, operation) => assign(entries, operation),
  value: (entries) => (entries.get(KEY) ?? NO_SIBLINGS).map(valueOf),
};

function assign(entries: Entries, { assign: value, term }: Assignment): EntryChange | undefined {
  const seen = entries.get(KEY) ?? NO_SIBLINGS;
  if (isStale(seen, term)) return undefined;
  return { write: { key: KEY, value, ...omitUndefined({ term }) }, replaces: [[KEY, seen]] };
}

/** Returns true if the current value has a later leader term than `term`. */
export function isStale(seen: readonly Sibling[], term = 0): boolean {
  return seen.some((one) => termOf(one) > term);
}

function assignmentProblems(operation: unknown): FieldProblem[] {
  if (!isRecord(operation)) return [[[], 'an operation']];
  return [...valueProblems('assign', operation['assign']), ...termProblems(operation['term'])];
}
