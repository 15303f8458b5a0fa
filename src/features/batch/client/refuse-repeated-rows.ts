/** Keeps a changed file from repeating the work that earlier batches have done for its rows. */
import { type RowRecord, batchRoot, undoneRecord } from '../core/batch';
import { standingSteps } from '../core/row-revisions';
import { RowState } from '../core/row-state';
import { CadreError } from '../../../core/errors/failures';
import { type BatchClient, type KnownBatch, BatchIndex } from './batch-index';
import { BatchReader } from './batch-reader';
import type { GivenRows } from './given-rows';
import { matchRows } from './match-rows';
import { RowMeanings } from './row-meanings';
import { RowOrder } from './row-order';
import { StoredRows } from './stored-rows';

/** Number of a file's latest batches with which its rows are compared. */
const COMPARED_BATCHES = 100;

/** Throws TaskExists if a batch under the name `file` has standing work for one of the given rows. */
export async function refuseRepeatedRows(client: BatchClient, file: string, given: GivenRows): Promise<void> {
  for await (const earlier of new BatchIndex(client).listByName(file, COMPARED_BATCHES)) {
    const position = await findRepeatedRow(client, earlier, given);
    if (position === undefined) continue;
    const place = given.place(position) ?? `row ${position}`;
    // An undone batch cannot be updated, and its undo leaves the effects without a compensation.
    if ((await client.artifacts.recall(undoneRecord(batchRoot(earlier.id, earlier.input)))) !== undefined)
      throw new CadreError(
        'TaskExists',
        `The batch ${earlier.id} has run an earlier version of this file, with ${place}, and was undone. Check which of its effects remain. To run all rows again, pass a new --id (\`id\` in code)`,
      );
    const verb = earlier.state === 'running' ? 'runs' : 'has run';
    throw new CadreError(
      'TaskExists',
      `The batch ${earlier.id} ${verb} an earlier version of this file, and a new batch would repeat its work for ${place}. To run only new and corrected rows, add --update --id ${earlier.id}. To run all rows again, pass a new --id (\`update\` and \`id\` in code)`,
    );
  }
}

/** Returns the position of a given row for which the batch has standing work, or will have. */
async function findRepeatedRow(
  { temporal, artifacts }: BatchClient,
  { id, input, state }: KnownBatch,
  given: GivenRows,
): Promise<number | undefined> {
  const reader = new BatchReader(temporal, artifacts, batchRoot(id, input), input);
  const before = new StoredRows(artifacts, await reader.ranges());
  const meanings = new RowMeanings({ before: input, given: given.rows });
  const order = await RowOrder.read(artifacts, input, before.ranges);
  const matches = await matchRows(before, given.inputs, meanings, order.numbers);
  for (const [index, { first, count }] of before.ranges.entries()) {
    const rows = Array.from({ length: count }, (_, offset) => first + offset).filter((row) =>
      matches.has(row),
    );
    if (rows.length === 0) continue;
    const { results, entries } = await reader.history(index);
    const repeated = rows.find(
      (row) =>
        (state === 'running' && !results.has(row)) ||
        hasStandingWork(results.get(row), new RowState(entries.get(row))),
    );
    if (repeated !== undefined) return matches.get(repeated)?.position;
  }
  return undefined;
}

function hasStandingWork(result: RowRecord | undefined, run: RowState): boolean {
  // Only its task knows the effects of a row that was handed over.
  if (run.facts.handOver || result?.kind === 'task') return true;
  return result?.kind === 'completed' || standingSteps(run.state).length > 0;
}
