/**
 * Sets. The OR-Set is the optimized version by Bieniusa and others (An optimized conflict-free replicated
 * set, 2012). It needs no tombstones. If a value is added and removed concurrently, it stays.
 */
import { type Json, isRecord } from '../../values/json';
import {
  type Removal,
  elementKey,
  isRemoval,
  operationProblems,
  put,
  remove,
  valueProblems,
} from '../collection';
import type { CrdtType } from '../crdt-type';
import { inOrder, newest, valueOf } from '../sibling';
import type { Entries } from '../sibling';

/** Adds a value. Sets compare values by content. */
export interface SetAddition {
  readonly add: Json;
}

/**
 * A set without removal. Only `maxEntries` drops old values. Adding an existing value does
 * nothing.
 */
export const gSet: CrdtType<SetAddition, Json[]> = {
  problems: (operation) =>
    isRecord(operation) ? valueProblems('add', operation['add']) : [[[], 'an operation']],
  effect(entries, { add }, on) {
    const key = elementKey(add);
    return entries.has(key) ? undefined : put(entries, { key, value: add }, on);
  },
  value: elements,
};

/** A set with removal. Adding an existing value makes it the newest. */
export const orSet: CrdtType<SetAddition | Removal, Json[]> = {
  problems: (operation) => operationProblems(operation, ({ add }) => valueProblems('add', add)),
  effect: (entries, operation, on) =>
    isRemoval(operation)
      ? remove(entries, operation)
      : put(entries, { key: elementKey(operation.add), value: operation.add }, on),
  value: elements,
};

function elements(entries: Entries): Json[] {
  return inOrder(entries).map(([, siblings]) => valueOf(newest(siblings)));
}
