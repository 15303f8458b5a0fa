/** Finds the rows of a batch that the last batches of its task have run, whatever their files were. */
import { type BatchWork, type RepeatedRow } from '../core/batch';
import { standingSteps } from '../core/row-revisions';
import type { RowState } from '../core/row-state';
import { agentsOf } from '../../../core/task/plan';
import { canonicalJson } from '../../../core/values/json';
import { unlessMissing } from '../../../storage/copies/find-copy';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readRanges } from '../storage/stored-range';
import { type BatchClient, type KnownBatch, BatchIndex } from './batch-index';
import type { GivenRows, TableFormat } from './given-rows';
import { READS_AT_ONCE, type RecentBatch, RecentBatches } from './recent-batches';
import { fingerprintRows } from './row-fingerprints';
import { isUndone, listStandingRows } from './standing-rows';
import { StoredRows } from './stored-rows';

/** The positions of the given rows by fingerprint. */
type Positions = ReadonlyMap<number, number>;

/** The batch that will run the given rows. */
interface OwnBatch {
  readonly id: string;
  /** The positions of the given rows that it has completed. */
  readonly done: ReadonlySet<number>;
}

/** Returns the positions of the given rows that `batch` has completed. */
export async function findCompletedRows(
  client: BatchClient,
  given: GivenRows,
  batch: KnownBatch,
): Promise<Set<number>> {
  const done = new Set<number>();
  const recent = await RecentBatches.open(client);
  if (recent === undefined) return done;
  for (const { matches } of await matchBatches(client, recent, [batch], given))
    for await (const { row, isCompleted } of listStandingRows(client, batch, matches))
      if (isCompleted) done.add(matches.get(row) as number);
  return done;
}

/**
 * Yields the first equal row for each agent that has a standing step of such a row. The caller may not know which
 * agents write.
 */
export async function* findEqualRows(
  client: BatchClient,
  work: BatchWork,
  given: GivenRows,
  own: OwnBatch,
): AsyncGenerator<RepeatedRow> {
  const recent = await RecentBatches.open(client);
  if (recent === undefined) return;
  const others = (await recent.list(work)).filter(({ id }) => id !== own.id);
  const seen = new Set<string>();
  // A completed row was compared with the batches before it, or was meant to repeat them.
  const settled = new Set<number>();
  for (const { id, matches } of await matchBatches(client, recent, others, given)) {
    const shared = new Map([...matches].filter(([, position]) => own.done.has(position)));
    const open = new Map(
      [...matches].filter(([row, position]) => !shared.has(row) && !settled.has(position)),
    );
    const earlier = open.size === 0 ? undefined : await new BatchIndex(client).ownById(id);
    if (earlier === undefined) continue;
    // Two batches that have both run a row have recurring rows, such as the salaries of two months.
    if (!(await listStandingRows(client, earlier, shared).next()).done) continue;
    const completed: number[] = [];
    for await (const { row, run, isCompleted, isKnown } of listStandingRows(client, earlier, open)) {
      const position = open.get(row) as number;
      if (isCompleted) completed.push(position);
      const place = given.place(position) ?? `row ${position}`;
      const repeated: RepeatedRow = { batch: id, place, ...(own.done.size > 0 && { isContinued: true }) };
      const describe = async (): Promise<RepeatedRow> =>
        (await isUndone(client, earlier)) ? { ...repeated, isUndone: true } : repeated;
      // Any agent may run for this row, so no other row adds one.
      if (!isKnown) return yield await describe();
      for (const agent of listStandingAgents(run)) {
        if (!seen.has(agent)) yield { ...(await describe()), agent };
        seen.add(agent);
      }
    }
    for (const position of completed) settled.add(position);
  }
}

/** Returns the equal rows of each batch. `matches`: the given positions by the batch's row numbers. */
async function matchBatches(
  client: BatchClient,
  recent: RecentBatches,
  batches: readonly RecentBatch[],
  given: GivenRows,
): Promise<{ readonly id: string; readonly matches: ReadonlyMap<number, number> }[]> {
  const byFormat = new Map<string, Promise<Positions>>();
  const readPositions = ({ decimals = {}, dateOrders = {} }: TableFormat): Promise<Positions> => {
    const key = canonicalJson([decimals, dateOrders]);
    const positions =
      byFormat.get(key) ?? listPositions(given.inputs, { ...given.rows, decimals, dateOrders });
    byFormat.set(key, positions);
    return positions;
  };
  return mapConcurrently(batches, READS_AT_ONCE, async (batch) => {
    const stored = await recent
      .readFingerprints(batch, () => fingerprintBatch(client, batch))
      .catch(unlessMissing);
    // The other rows of a table decide what `3/4/2026` means, so equal texts are also read as the batch read them.
    const [asGiven, asBefore] = await Promise.all([readPositions(given.rows), readPositions(batch.input)]);
    const matches = new Map<number, number>();
    new Float64Array(new Uint8Array(stored ?? []).buffer).forEach((fingerprint, index) => {
      const position = asGiven.get(fingerprint) ?? asBefore.get(fingerprint);
      if (position !== undefined) matches.set(index + 1, position);
    });
    return { id: batch.id, matches };
  });
}

async function listPositions(rows: StoredRows, format: TableFormat): Promise<Positions> {
  const fingerprints = await fingerprintRows(rows, format);
  // The first of several equal rows is named.
  return new Map(Array.from(fingerprints, (one, index) => [one, index + 1] as const).toReversed());
}

async function fingerprintBatch({ artifacts }: BatchClient, { input }: RecentBatch): Promise<Uint8Array> {
  const rows = new StoredRows(artifacts, await readRanges(artifacts, input));
  return new Uint8Array((await fingerprintRows(rows, input)).buffer);
}

function listStandingAgents({ state }: RowState): readonly string[] {
  const standing = new Set(standingSteps(state));
  return (state.plan?.steps ?? []).filter(({ id }) => standing.has(id)).flatMap(agentsOf);
}
