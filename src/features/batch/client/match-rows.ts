/** Matches the rows of a changed file with the rows of its batch. */
import { createHash } from 'node:crypto';
import { idOfRow } from '../core/batch';
import { rowsIn } from '../core/row-revisions';
import { canonicalJson, isRecord } from '../../../core/values/json';
import type { RowMeanings, Side } from './row-meanings';
import type { StoredRows } from './stored-rows';

/** The given row that a row of the batch has become. */
export interface RowMatch {
  readonly position: number;
  /** Hash of the given row. */
  readonly hash: string;
  /** True if its text differs from the row of the batch. */
  readonly changed: boolean;
}

interface RowKey {
  readonly id: string | undefined;
  /** The id without leading zeros, which spreadsheet programs remove. */
  readonly shortId: string | undefined;
  readonly hash: string;
  /** Hash of the cells in the columns that both tables have. */
  readonly meaning: string | undefined;
}

/** Number of neighbouring rows with which an edited row without an id is compared. */
const NEIGHBOURS = 20;

/**
 * Returns the matches by the number of the batch's row. Equal rows match first, then rows with the same id, then rows
 * with the same meaning, all by occurrence. A row without an id counts as edited if it takes the place of a similar row.
 * `order`: the last order.
 */
export async function matchRows(
  before: StoredRows,
  given: StoredRows,
  meanings: RowMeanings,
  order: readonly number[] = before.ranges.flatMap(rowsIn),
): Promise<Map<number, RowMatch>> {
  const shared = await sharedCells({ before, given }, meanings);
  const old = await keysOf(before, (row) => shared(row, 'before'));
  const now = await keysOf(given, (row) => shared(row, 'given'));
  const outdated = new Map(before.ranges.flatMap((range) => Object.entries(range.outdated ?? {})));
  const candidates = [...order, ...before.ranges.flatMap(({ removed = [] }) => removed)];
  const matches = new Map<number, RowMatch>();
  const rowAt = new Map<number, number>();
  const match = (row: number, position: number): void => {
    const hash = now.get(position)?.hash ?? '';
    matches.set(row, { position, hash, changed: hash !== old.get(row)?.hash });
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
  matchBy('shortId');
  matchBy('meaning');

  const indexes = new Map(order.map((row, index) => [row, index]));
  let next = 0;
  for (const position of now.keys()) {
    for (const row of rowAt.has(position) ? [] : order.slice(next, next + NEIGHBOURS)) {
      if (matches.has(row)) break;
      if (old.get(row)?.id !== undefined) continue;
      const [was, is] = [await before.at(row), await given.at(position)];
      if (!isSimilar(was, is) && !isSimilar(shared(was, 'before'), shared(is, 'given'))) continue;
      match(row, position);
      break;
    }
    next = (indexes.get(rowAt.get(position) ?? 0) ?? next - 1) + 1;
  }
  return matches;
}

/** Returns a function that gives the cells of a row in the columns of both tables, or undefined if it has none. */
async function sharedCells(
  rows: Readonly<Record<Side, StoredRows>>,
  meanings: RowMeanings,
): Promise<(row: unknown, side: Side) => object | undefined> {
  const columns = { before: new Set<string>(), given: new Set<string>() };
  for (const side of ['before', 'given'] as const) {
    for await (const row of rows[side]) for (const name in meanings.cells(row, side)) columns[side].add(name);
  }
  return (row, side) => {
    const cells = Object.entries(meanings.cells(row, side) ?? {}).filter(
      ([name]) => columns.before.has(name) && columns.given.has(name),
    );
    return cells.length === 0 ? undefined : Object.fromEntries(cells);
  };
}

function hashOf(value: unknown): string {
  return createHash('sha256').update(canonicalJson(value)).digest('base64');
}

async function keysOf(
  rows: StoredRows,
  cellsOf: (row: unknown) => object | undefined,
): Promise<Map<number, RowKey>> {
  const keys = new Map<number, RowKey>();
  for await (const row of rows) {
    const id = String(idOfRow(row).id ?? '').trim() || undefined;
    const cells = cellsOf(row);
    const shortId = cells && id?.replace(/^0+(?=\d+$)/, '');
    keys.set(keys.size + 1, { id, shortId, hash: hashOf(row), meaning: cells && hashOf(cells) });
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
