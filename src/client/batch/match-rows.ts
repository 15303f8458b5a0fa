/** Matches the rows of a changed file with the rows of its batch. */
import { createHash } from 'node:crypto';
import { idOfRow } from '../../core/batch';
import { rowsIn } from '../../core/batch/row-revisions';
import { canonicalJson, isRecord } from '../../core/json';
import type { StoredRows } from './stored-rows';

/** The given row that a row of the batch has become. */
export interface RowMatch {
  readonly position: number;
  /** Hash of the given row, if it differs from the row of the batch. */
  readonly changed: string | undefined;
}

interface RowKey {
  readonly id: string | undefined;
  readonly hash: string;
}

/** Number of neighbouring rows with which an edited row without an id is compared. */
const NEIGHBOURS = 20;

/**
 * Returns the matches by the number of the batch's row. Equal rows match first, then rows with the same id, both by
 * occurrence. A row without an id counts as edited if it takes the place of a similar row. `order`: the last order.
 */
export async function matchRows(
  before: StoredRows,
  given: StoredRows,
  order: readonly number[] = before.ranges.flatMap(rowsIn),
): Promise<Map<number, RowMatch>> {
  const [old, now] = await Promise.all([keysOf(before), keysOf(given)]);
  const outdated = new Map(before.ranges.flatMap((range) => Object.entries(range.outdated ?? {})));
  const candidates = [...order, ...before.ranges.flatMap(({ removed = [] }) => removed)];
  const matches = new Map<number, RowMatch>();
  const rowAt = new Map<number, number>();
  const match = (row: number, position: number): void => {
    const hash = now.get(position)?.hash;
    matches.set(row, { position, changed: hash === old.get(row)?.hash ? undefined : hash });
    rowAt.set(position, row);
  };
  const matchBy = (field: keyof RowKey, keyOf = (row: number) => old.get(row)?.[field]): void => {
    const free = new Map<string | undefined, number[]>();
    for (const row of candidates.toReversed()) {
      const key = keyOf(row);
      if (key === undefined || matches.has(row)) continue;
      if (!free.has(key)) free.set(key, []);
      free.get(key)?.push(row);
    }
    for (const [position, key] of now) {
      const row = rowAt.has(position) ? undefined : free.get(key[field])?.pop();
      if (row !== undefined) match(row, position);
    }
  };
  matchBy('hash');
  matchBy('hash', (row) => outdated.get(String(row)));
  matchBy('id');

  const indexes = new Map(order.map((row, index) => [row, index]));
  let next = 0;
  for (const position of now.keys()) {
    for (const row of rowAt.has(position) ? [] : order.slice(next, next + NEIGHBOURS)) {
      if (matches.has(row)) break;
      if (old.get(row)?.id !== undefined || !isSimilar(await before.at(row), await given.at(position)))
        continue;
      match(row, position);
      break;
    }
    next = (indexes.get(rowAt.get(position) ?? 0) ?? next - 1) + 1;
  }
  return matches;
}

async function keysOf(rows: StoredRows): Promise<Map<number, RowKey>> {
  const keys = new Map<number, RowKey>();
  for await (const row of rows) {
    const id = String(idOfRow(row).id ?? '').trim();
    const hash = createHash('sha256').update(canonicalJson(row)).digest('base64');
    keys.set(keys.size + 1, { id: id === '' ? undefined : id, hash });
  }
  return keys;
}

/** Returns true if at least half of the fields are equal. */
function isSimilar(a: unknown, b: unknown): boolean {
  if (!isRecord(a) || !isRecord(b)) return false;
  const names = Object.keys({ ...a, ...b });
  return (
    2 * names.filter((name) => canonicalJson([a[name]]) === canonicalJson([b[name]])).length >= names.length
  );
}
