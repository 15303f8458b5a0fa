/** Keeps a changed file from repeating the work that earlier batches have done for its rows. */
import { CadreError } from '../../../core/errors/failures';
import { readRanges } from '../storage/stored-range';
import { type BatchClient, type KnownBatch, BatchIndex } from './batch-index';
import type { GivenRows } from './given-rows';
import { matchRows } from './match-rows';
import { COMPARED_BATCHES } from './recent-batches';
import { RowMeanings } from './row-meanings';
import { RowOrder } from './row-order';
import { isUndone, listStandingRows } from './standing-rows';
import { StoredRows } from './stored-rows';

/** Throws TaskExists if a batch under the name `file` has standing work for one of the given rows. */
export async function refuseRepeatedRows(client: BatchClient, file: string, given: GivenRows): Promise<void> {
  for await (const earlier of new BatchIndex(client).listByName(file, COMPARED_BATCHES)) {
    const position = await findRepeatedRow(client, earlier, given);
    if (position === undefined) continue;
    const place = given.place(position) ?? `row ${position}`;
    // An undone batch cannot be updated, and its undo leaves the effects without a compensation.
    if (await isUndone(client, earlier))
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
  client: BatchClient,
  earlier: KnownBatch,
  given: GivenRows,
): Promise<number | undefined> {
  const { artifacts } = client;
  const { input } = earlier;
  const before = new StoredRows(artifacts, await readRanges(artifacts, input));
  const meanings = new RowMeanings({ before: input, given: given.rows });
  const order = await RowOrder.read(artifacts, input, before.ranges);
  const matches = await matchRows(before, given.inputs, meanings, order.numbers);
  for await (const { row } of listStandingRows(client, earlier, matches)) return matches.get(row)?.position;
  return undefined;
}
