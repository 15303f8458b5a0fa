/** Applies changed rows to a batch that does not run. Rows keep their numbers, and therefore their idempotency keys. */
import type { BatchInput, BatchUpdate, RowRange, RowRecord } from '../core/batch';
import { isRemoved, standingSteps } from '../core/row-revisions';
import { RowState } from '../core/row-state';
import { CadreError } from '../../../core/errors/failures';
import type { RangeHistory } from '../storage/range-history';
import { readInputs } from '../storage/stored-range';
import type { BatchReader } from './batch-reader';
import type { GivenRows, TableFormat } from './given-rows';
import { matchRows } from './match-rows';
import { RowMeanings, type TaskView } from './row-meanings';
import { RowOrder } from './row-order';
import { type RowStore, StoredRows, storeJson, storeRows } from './stored-rows';
import { rowTaskId } from '../../../core/task/rows';

interface UpdateOptions {
  readonly id: string;
  readonly rerunChanged: boolean;
  /** Without it, a change is assumed to affect all steps of the row. */
  readonly task: TaskView | undefined;
}

/** Returns `generation` with the given rows. `reader` reads the generation before it. */
export async function updateRows(
  artifacts: RowStore,
  reader: BatchReader,
  generation: BatchInput,
  given: GivenRows,
  options: UpdateOptions,
): Promise<BatchInput & { readonly updated: BatchUpdate }> {
  const before = new StoredRows(artifacts, await reader.ranges());
  const meanings = new RowMeanings({ before: generation, given: given.rows }, options.task);
  const matches = await matchRows(
    before,
    given.inputs,
    meanings,
    (await RowOrder.read(artifacts, generation, before.ranges)).numbers,
  );
  const changes = { added: given.rows.rowCount - matches.size, changed: 0, outdated: 0, removed: 0 };
  const ranges: RowRange[] = [];
  for (const [index, range] of before.ranges.entries()) {
    const inputs = await readInputs(artifacts, range);
    const revisions = { ...range.revisions };
    const outdated: Record<number, string> = {};
    const removed: number[] = [];
    let history: RangeHistory | undefined;
    for (let row = range.first; row < range.first + range.count; row += 1) {
      const match = matches.get(row);
      if (match === undefined) removed.push(row);
      const earlier = inputs[row - range.first];
      const listed = range.outdated?.[row];
      const differs =
        match && (match.changed || match.hash === listed || meanings.isReadDifferently(earlier));
      if (match === undefined ? isRemoved(range, row) : !differs) continue;
      history ??= await reader.history(index);
      const result = history.results.get(row);
      const run = new RowState(history.entries.get(row));
      const input = match && (await given.inputs.at(match.position));
      // An invalid row has no plan, and any change may correct it.
      const hasStarted = run.state.plan !== undefined || result?.kind === 'completed';
      if (match && hasStarted && match.hash !== listed && meanings.isSame(earlier, input)) {
        inputs[row - range.first] = input;
        continue;
      }
      const isOpen = result === undefined && (run.hasOpenEffects || run.kind === 'task');
      if (isOpen && (match === undefined || options.rerunChanged)) throw halfDone(options.id, row);
      if (match === undefined) {
        changes.removed += 1;
        continue;
      }
      if (await mayChange(result, run, input, given.rows, options)) {
        inputs[row - range.first] = input;
        revisions[row] = generation.retries ?? 0;
        changes.changed += 1;
      } else {
        outdated[row] = match.hash;
        changes.outdated += 1;
      }
    }
    const rows = history
      ? await artifacts.put(Buffer.from(inputs.map((one) => JSON.stringify(one)).join('\n')))
      : range.rows;
    ranges.push({ ...range, rows, revisions, outdated, removed });
  }
  const rowAt = new Map([...matches].map(([row, { position }]) => [position, row]));
  let last = before.count;
  ranges.push(...(await storeRows(artifacts, without(given.inputs, rowAt), last + 1)));
  const order = Array.from(
    { length: given.rows.rowCount },
    (_, index) => rowAt.get(index + 1) ?? (last += 1),
  );
  return {
    ...generation,
    ...given.rows,
    ranges: await storeJson(artifacts, ranges),
    rangeCount: ranges.length,
    updated: {
      origin: generation.updated?.origin ?? generation.ranges,
      given: given.rows.ranges,
      order: await storeJson(artifacts, order),
      changes,
    },
  };
}

async function mayChange(
  result: RowRecord | undefined,
  run: RowState,
  input: unknown,
  format: TableFormat,
  { rerunChanged, task }: UpdateOptions,
): Promise<boolean> {
  // Only the task knows the effects of such a row.
  if (run.facts.handOver || result?.kind === 'task') return false;
  if (rerunChanged) return true;
  if (result?.kind === 'completed') return false;
  if (standingSteps(run.state).length === 0) return true;
  // A half-done row would start from a new plan, and an undo before that would miss its steps.
  if (result === undefined) return false;
  return task !== undefined && !(await task.affects(run, input, format));
}

function halfDone(id: string, row: number): CadreError {
  return new CadreError(
    'InputInvalid',
    `The row ${rowTaskId(id, row)} is half done, so it cannot be removed or replaced. The batch has stopped: restore the row, or undo it with \`cadre cancel ${id} --undo\`. Then update again`,
  );
}

async function* without(rows: StoredRows, positions: ReadonlyMap<number, unknown>): AsyncGenerator {
  let position = 0;
  for await (const row of rows) if (!positions.has((position += 1))) yield row;
}
