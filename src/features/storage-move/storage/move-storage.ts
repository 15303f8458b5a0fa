import { countOf } from '../../../core/text/count-of';
import { CadreError } from '../../../core/errors/failures';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { Entries, Entry, Table } from './entry';
import type { Source } from './source';
import type { Target } from './target';

/** Limits of a page, which is the unit of work and of a transaction. A larger entry gets its own page. */
const PAGE = { length: 100, bytes: 8 * 1024 * 1024 };
const PAGES_AT_ONCE = 4;
const READS_AT_ONCE = 8;

export interface MoveProgress {
  readonly phase: 'copied' | 'verified';
  readonly table: Table;
  readonly done: number;
  readonly total: number;
}

export interface Move {
  readonly source: Source;
  readonly target: Target;
  /** Rejects if the team has workers. */
  readonly checkStopped: () => Promise<void>;
  readonly onProgress: (progress: MoveProgress) => void;
}

export interface MoveReport {
  /** Number of artifacts and records. */
  readonly objects: number;
  /** Their size in the source. */
  readonly bytes: number;
  /** Number of actions with effects or a tombstone. */
  readonly actions: number;
  /** Number of objects and actions that this call wrote. */
  readonly copied: number;
}

/** Makes the target equal to the source, and verifies it. Throws MoveRefused and MoveUnfinished. */
export async function moveStorage(move: Move): Promise<MoveReport> {
  const { source, target, checkStopped } = move;
  const hasBegun = await target.check(source.location);
  await checkStopped();
  const entries = await source.list();
  // A mistyped source must not become a verified copy.
  if (entries.objects.size === 0 && (entries.actions.size === 0 || !(await source.exists())))
    throw new CadreError(
      'MoveRefused',
      `${source.location} has no data. Set CADRE_ARTIFACTS and CADRE_DATA as for the workers`,
    );
  if (!hasBegun) await target.begin(source.location);
  let copied = 0;
  for (const table of target.tables) copied += await copyTable(move, table, entries[table]);
  for (const table of target.tables) await verifyContents(move, table, entries[table]);
  await verifyListing(move);
  await checkStopped();
  await target.check(source.location);
  await target.finish();
  const bytes = [...entries.objects.values()].reduce((sum, entry) => sum + entry.bytes, 0);
  return { objects: entries.objects.size, bytes, actions: entries.actions.size, copied };
}

/** Returns the number of written entries. The team may have used the source since an interruption. */
async function copyTable(
  { target, onProgress }: Move,
  table: Table,
  entries: Entries[Table],
): Promise<number> {
  const present = await target.list(table);
  const erased = [...present.keys()].filter((path) => !entries.has(path)).map((path) => ({ path, bytes: 0 }));
  await forEachPage(erased, (page) => target.write(table, page));
  const isCopied = async (entry: Entry): Promise<boolean> =>
    present.has(entry.path) &&
    (table === 'objects' ? present.get(entry.path) === entry.writtenAt : isEqual(target, table, entry));
  let [done, copied] = [0, 0];
  await forEachPage(entries.values(), async (page) => {
    const read = await mapConcurrently(page, READS_AT_ONCE, async (entry) =>
      (await isCopied(entry)) ? [] : [{ ...entry, content: await entry.read() }],
    );
    const changes = read.flat();
    if (changes.length > 0) await target.write(table, changes);
    copied += changes.length;
    onProgress({ phase: 'copied', table, done: (done += page.length), total: entries.size });
  });
  return copied;
}

/** Reads both sides again. Removes the copies that differ, so that the next run writes them again. */
async function verifyContents(
  { target, onProgress }: Move,
  table: Table,
  entries: Entries[Table],
): Promise<void> {
  const differing: string[] = [];
  let done = 0;
  await forEachPage(entries.values(), async (page) => {
    const equal = await mapConcurrently(page, READS_AT_ONCE, (entry) => isEqual(target, table, entry));
    const wrong = page.filter((_, index) => !equal[index]);
    if (wrong.length > 0) await target.write(table, wrong);
    differing.push(...wrong.map(({ path }) => path));
    onProgress({ phase: 'verified', table, done: (done += page.length - wrong.length), total: entries.size });
  });
  failIfAny(differing);
}

/** Finds entries that a client has added, removed or written again during the move. */
async function verifyListing({ source, target }: Move): Promise<void> {
  const entries = await source.list();
  for (const table of target.tables) {
    const left = await target.list(table);
    const differing: string[] = [];
    for (const { path, writtenAt } of entries[table].values()) {
      if (!left.has(path) || left.get(path) !== writtenAt) differing.push(path);
      left.delete(path);
    }
    failIfAny([...differing, ...left.keys()]);
  }
}

function failIfAny(differing: readonly string[]): void {
  if (differing.length === 0) return;
  const count = countOf(differing.length, 'entry', 'entries');
  throw new CadreError(
    'MoveUnfinished',
    `The copy differs from the source in ${count}, such as ${differing[0]}`,
  );
}

async function isEqual(target: Target, table: Table, entry: Entry): Promise<boolean> {
  const copy = await target.read(table, entry.path);
  if (copy === undefined) return false;
  if (entry.matches !== undefined) return entry.matches(copy);
  const original = await entry.read();
  return original !== undefined && Buffer.compare(original, copy) === 0;
}

/** Handles large entries one at a time, which limits the memory. */
async function forEachPage<Item extends Pick<Entry, 'bytes'>>(
  items: Iterable<Item>,
  work: (page: readonly Item[]) => Promise<void>,
): Promise<void> {
  const pages: { items: Item[]; bytes: number }[] = [];
  const large: Item[] = [];
  for (const item of items) {
    const last = pages.at(-1);
    if (item.bytes > PAGE.bytes) large.push(item);
    else if (last === undefined || last.items.length === PAGE.length || last.bytes + item.bytes > PAGE.bytes)
      pages.push({ items: [item], bytes: item.bytes });
    else {
      last.items.push(item);
      last.bytes += item.bytes;
    }
  }
  await mapConcurrently(pages, PAGES_AT_ONCE, (page) => work(page.items));
  for (const item of large) await work([item]);
}
