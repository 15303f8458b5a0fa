import { batchId, workKey } from '../../core/batch';
import { failureInfo } from '../../../../core/errors/failure-info';
import { legacyRowsOfFile } from './legacy-rows';
import { type BatchClient, BatchIndex, type KnownBatch } from '../batch-index';
import type { BatchOptions } from '../batch-options';
import { storeGiven, givenRanges, type GivenRows } from '../given-rows';
import { NO_STORE } from '../../../../storage/store-file';

interface LegacyBatch extends GivenRows {
  readonly id: string;
  readonly known: KnownBatch;
}

/** Finds a batch whose rows are those that 0.1.0+2 read from the file. */
export async function findLegacyBatch(
  client: BatchClient,
  options: BatchOptions,
): Promise<LegacyBatch | undefined> {
  const { rows } = options;
  if (typeof rows !== 'string' || options.fileField !== undefined) return undefined;
  const given = await legacyRowsOfFile(rows, options.encoding)
    // The batch has stored its rows already, so only their hashes are needed.
    .then((source) => source && storeGiven({ ...NO_STORE, get: (one) => client.artifacts.get(one) }, source))
    .catch((error: unknown) => {
      if (['InputInvalid', 'InputTooLarge'].includes(failureInfo(error).type)) return undefined;
      throw error;
    });
  if (given === undefined) return undefined;
  const id = options.id ?? batchId({ ...options, ranges: given.rows.ranges });
  const known = await new BatchIndex(client).ownById(id);
  if (
    known?.input.version !== 1 ||
    workKey(known.input) !== workKey(options) ||
    givenRanges(known.input) !== givenRanges(given.rows)
  )
    return undefined;
  const warning =
    'An older release started this batch and read the file differently. The batch keeps those rows. After its end, --update applies the difference.';
  return { ...given, id, known, warnings: [warning] };
}
