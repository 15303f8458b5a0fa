import { type Json, isRecord } from '../../values/json';
import { put, valueProblems } from '../collection';
import type { CrdtType } from '../crdt-type';
import { inOrder, newest, valueOf } from '../sibling';

export interface LogAddition {
  readonly append: Json;
}

/** A log, sorted by hybrid time. */
export const appendLog: CrdtType<LogAddition, Json[]> = {
  problems: (operation) =>
    isRecord(operation) ? valueProblems('append', operation['append']) : [[[], 'an operation']],
  effect: (entries, { append: value }, on) => put(entries, { key: JSON.stringify(on.dot), value }, on),
  value: (entries) => inOrder(entries).map(([, siblings]) => valueOf(newest(siblings))),
};
