/** Reads the rows of a range, with all that earlier attempts and earlier runs of the batch have recorded. */
import type { RowRange, RowRecord } from '../core/batch';
import { isRemoved, keepsResult, removedRecord } from '../core/row-revisions';
import { type RowEntry, RowState, entriesByRow } from '../core/row-state';
import { CadreError } from '../../../core/errors/failures';
import { rememberRequest } from '../../../core/crdt/saving/memory';
import { EntryArchive } from '../storage/entry-archive';
import { readHistory } from '../storage/range-history';
import type { StoredRange } from '../storage/stored-range';
import { abandonedBlocks } from './abandoned-blocks';
import { readForkedRows } from './forked-rows';
import { RowJournal } from './row-journal';
import { type RowDependencies, RowRun } from './row-run';
import { markIfEarlier } from './earlier-journals/earlier-knowledge';
import { openEarlierRow } from './earlier-journals/earlier-row-run';
import { readFailedRowTask } from './earlier-journals/failed-row-task';

export interface RangeRows {
  /** Results that are kept from earlier generations. */
  readonly kept: readonly RowRecord[];
  /** Records of the rows that an update has removed. */
  readonly removed: readonly RowRecord[];
  /** All other rows. */
  readonly runs: readonly RowRun[];
  /** The entries of all rows so far. The archive grows with the journal. */
  readonly archive: EntryArchive;
  /** Returns the number of durable entries in the journal. */
  countEntries(): number;
}

/**
 * Claims the journal of the range, settles its open budget blocks, and returns its rows. Throws RecordsMissing if the
 * journal has fewer entries than Temporal knows of (`expected`).
 */
export async function claimRows(
  stored: StoredRange,
  inputs: readonly unknown[],
  range: RowRange,
  dependencies: RowDependencies,
  expected = 0,
): Promise<RangeRows> {
  const history = await readHistory(stored.earlier());
  const claimed = (await stored.journal.claim()) as RowEntry[];
  if (claimed.length < expected) throw recordsMissing(dependencies.request.range, expected);
  let durable = claimed.length;
  const journal = entriesByRow(claimed);
  await dependencies.blocks?.recover(
    await abandonedBlocks(stored, claimed, [...history.entries.values()].flat()),
  );
  const forked = await readForkedRows(dependencies.artifacts, dependencies.request, inputs, range.first);
  const kept: RowRecord[] = [];
  const removed: RowRecord[] = [];
  const runs: RowRun[] = [];
  const archive = new EntryArchive();
  const append = async (take: () => string): Promise<void> => {
    await stored.journal.append(() => {
      const line = take();
      archive.add(line);
      return line;
    });
    durable += 1;
  };
  for (const [index, input] of inputs.entries()) {
    const row = range.first + index;
    const revision = range.revisions?.[row];
    const result = history.results.get(row);
    const before = history.entries.get(row) ?? [];
    const entries = journal.get(row) ?? [];
    const hasBegun = entries.some(({ version }) => version !== undefined);
    const start = hasBegun ? RUNS : await startOf(row, range, result, before, dependencies);
    for (const entry of start.kind === 'kept' ? before : entries) archive.add(JSON.stringify(entry));
    if (start.kind === 'kept') {
      (isRemoved(range, row) ? removed : kept).push(start.result);
      continue;
    }
    const { batch } = dependencies.request;
    const log = new RowJournal(row, hasBegun ? markIfEarlier(entries, batch) : [], append);
    if (start.kind === 'continues') {
      // These changes become one entry, so a crash cannot leave a part of them.
      for (const entry of markIfEarlier(before, batch)) log.record(entry);
      log.record({ facts: { counted: log.usage } });
    }
    const earlier = start.kind === 'runs' ? start.earlier : undefined;
    const past = { earlier, revision, forked: forked.get(row) };
    runs.push(
      openEarlierRow(entries, log, input, past, dependencies) ?? new RowRun(log, input, past, dependencies),
    );
  }
  return { kept, removed, runs, archive, countEntries: () => durable };
}

export function recordsMissing(range: number, entries: number): CadreError {
  return new CadreError(
    'RecordsMissing',
    'Records are missing: rows of the batch got further than the artifact store shows. It was probably restored from a backup, or this worker uses another one',
    { details: { range, entries } },
  );
}

/** The way in which a row enters a generation. */
type RowStart =
  | { readonly kind: 'kept'; readonly result: RowRecord }
  | { readonly kind: 'continues' }
  | { readonly kind: 'runs'; readonly earlier?: RowState };

const RUNS: RowStart = { kind: 'runs' };

async function startOf(
  row: number,
  range: RowRange,
  result: RowRecord | undefined,
  entries: readonly RowEntry[],
  { request: { batch }, rowTasks }: RowDependencies,
): Promise<RowStart> {
  if (isRemoved(range, row)) return { kind: 'kept', result: result ?? removedRecord(row) };
  if (result === undefined && entries.length === 0) return RUNS;
  const earlier = new RowState(entries);
  const { end, handOver, revision } = earlier.facts;
  if (earlier.kind === 'task' && handOver) return { kind: 'continues' };
  if (result === undefined) {
    return revision === range.revisions?.[row] ? { kind: 'continues' } : { kind: 'runs', earlier };
  }
  if (result.kind === 'task') {
    const failed = batch.keepsFailed ? undefined : await readFailedRowTask(row, result.task, rowTasks);
    return failed ? { kind: 'runs', earlier: failed } : { kind: 'kept', result };
  }
  // A row whose task was lost may have completed.
  if (!handOver && !keepsResult(result, range, batch)) return { kind: 'runs', earlier };
  const hasUnsentKnowledge = end && rememberRequest(earlier.state) !== undefined;
  return hasUnsentKnowledge ? { kind: 'continues' } : { kind: 'kept', result };
}
