/**
 * Counters. Each replica writes only its own total, and the value is the sum of all totals. These are the
 * G-Counter and PN-Counter of Shapiro, Preguiça, Baquero, Zawirski: A comprehensive study of convergent and
 * commutative replicated data types (2011).
 */
import { inputInvalid } from '../../errors/failures';
import { type FieldProblem, type Json, isRecord } from '../../values/json';
import { type CrdtType, type EntryChange, NO_SIBLINGS, type Writing } from '../crdt-type';
import { type Entries, newest, valueOf } from '../sibling';

/** Adds `by`, a whole number other than 0. A G-Counter accepts only positive numbers. */
export interface Addition {
  readonly by: number;
}

export const gCounter: CrdtType<Addition, number> = {
  problems: (operation) => additionProblems(operation, 1),
  effect: (entries, { by }, on) => addTo(entries, on, (total) => (total as number) + by, 0),
  stores: isTotal,
  value: (entries) => sum(entries, (total) => total as number),
};

/** The sums of a replica's additions and subtractions. */
type Totals = [plus: number, minus: number];

export const pnCounter: CrdtType<Addition, number> = {
  problems: (operation) => additionProblems(operation, -Number.MAX_SAFE_INTEGER),
  effect: (entries, { by }, on) => addTo(entries, on, (totals) => added(totals as Totals, by), [0, 0]),
  stores: (value) => Array.isArray(value) && value.length === 2 && value.every(isTotal),
  value: (entries) =>
    sum(entries, (totals) => {
      const [plus, minus] = totals as Totals;
      return plus - minus;
    }),
};

function isTotal(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0;
}

function added([plus, minus]: Totals, by: number): Totals {
  return by > 0 ? [plus + by, minus] : [plus, minus - by];
}

function additionProblems(operation: unknown, least: number): FieldProblem[] {
  const by = isRecord(operation) ? operation['by'] : undefined;
  return Number.isSafeInteger(by) && by !== 0 && (by as number) >= least
    ? []
    : [[['by'], least > 0 ? 'a whole number of 1 or more' : 'a whole number other than 0']];
}

/**
 * Adds to the total of the operation's replica. Only that replica writes its total, so there are no
 * concurrent writes. Throws InputInvalid if the total would exceed 2^53 - 1.
 */
function addTo(
  entries: Entries,
  { dot: [replica] }: Writing,
  add: (total: Json) => Json,
  nothing: Json,
): EntryChange {
  const mine = entries.get(replica) ?? NO_SIBLINGS;
  const total = mine.length === 0 ? nothing : valueOf(newest(mine));
  const value = add(total);
  // Whole numbers beyond this limit are not exact, so an addition of 1 could be lost.
  if (![value].flat().every(Number.isSafeInteger)) {
    throw inputInvalid(
      'by',
      `small enough to keep the replica's total at or below ${Number.MAX_SAFE_INTEGER}`,
      total,
    );
  }
  return { write: { key: replica, value }, replaces: [[replica, mine]] };
}

function sum(entries: Entries, amount: (total: Json) => number): number {
  let total = 0;
  for (const siblings of entries.values()) total += amount(valueOf(newest(siblings)));
  return total;
}
