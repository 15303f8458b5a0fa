import type { CrdtStatus } from '../../client/crdt/knowledge-status';
import {
  entryRows,
  formatBy,
  formatCrdt,
  isCollection,
  isRegister,
  newestOf,
  plain,
} from '../../format/agent';
import { stamp } from '../../cli-kit/output';

/** Number of entries of a collection shown without `--all`. */
const ENTRIES_SHOWN = 3;

/** Returns the rows of a table with the columns kind, name, value, writer and time. */
export function crdtRows(crdt: CrdtStatus, all: boolean): string[][] {
  const { type, entries } = crdt;
  const newest = newestOf(crdt);
  const head = [type, plain(crdt.name)];
  if (newest === undefined) return [[...head, formatCrdt(crdt), '', '']];
  if (isRegister(type)) {
    const [won, ...conflicts] = entryRows(type, newest);
    return [[...head, ...(won ?? [])], ...conflicts.map((row) => ['', '', ...row])];
  }
  const shown = all ? entries.length : isCollection(type) ? ENTRIES_SHOWN : 0;
  const more = isCollection(type) ? entries.length - shown : 0;
  const listed = entries
    .toReversed()
    .slice(0, shown)
    .flatMap((entry) => entryRows(type, entry));
  return [
    [...head, formatCrdt(crdt), formatBy(newest), stamp(newest.at)],
    ...listed.map(([value, by, at]) => ['', '', `  ${value}`, by, at]),
    ...(more > 0 ? [['', '', `  … ${more} more: --all`, '', '']] : []),
  ];
}
