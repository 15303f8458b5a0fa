/** The outcomes of a `map` in the artifact store: a list of parts, each with consecutive rows. */
import { z } from 'zod';
import { inputInvalid } from '../../../core/errors/failures';
import type { MapResult, MappedRow, MappedRows } from '../../../core/delegation/mapped-rows';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { ArtifactReference, Stored } from '../../../core/values/stored';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { load } from '../../../storage/stored-values';
import { mapConcurrently } from '../../../util/map-concurrently';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';

interface Part {
  readonly rows: ArtifactReference;
  /** Number of its last row. */
  readonly last: number;
}

export interface ReadRowsOptions {
  /** Number of the first row to read. Default 1. */
  readonly from?: number;
  /** Number of rows in a page. Default 100. */
  readonly pageSize?: number;
}

const NOT_ROWS = 'Expected `rows` from the result of `map`';
const READS_AT_ONCE = 8;

/**
 * Returns the Zod schema of the `rows` that `map` resolves to.
 *
 * @example
 * const report = defineAgent({ ...rest, input: z.object({ rows: mappedRows<{ label: string }>() }) });
 */
export function mappedRows<Output = unknown>(): z.ZodType<MappedRows<Output>, MappedRows<Output>> {
  return z.object(
    {
      type: z.literal('rows', NOT_ROWS),
      artifact: z.string().regex(/^sha256:[0-9a-f]{64}$/),
      bytes: z.number(),
      count: z.number(),
    },
    NOT_ROWS,
  );
}

/**
 * Yields the outcomes of a `map` in pages, in the order of its items. Throws InputInvalid and ArtifactMissing.
 *
 * @example
 * for await (const page of readRows(context.artifacts, input.rows)) await save(page);
 */
export async function* readRows<Output>(
  artifacts: ArtifactStore,
  rows: MappedRows<Output>,
  options: ReadRowsOptions = {},
): AsyncGenerator<MappedRow<Output>[]> {
  refuseUnknownOptions('readRows', options, { from: true, pageSize: true });
  const { from = 1, pageSize = 100 } = options;
  if (!mappedRows().safeParse(rows).success)
    throw inputInvalid('the rows', '`rows` from the result of `map`', rows);
  for (const [name, value] of Object.entries({ from, pageSize }))
    if (!Number.isInteger(value) || value < 1)
      throw inputInvalid(`\`${name}\``, 'a whole number from 1', value);
  const withOutputs = (page: MappedRow<Stored<Output>>[]): Promise<MappedRow<Output>[]> =>
    mapConcurrently(page, READS_AT_ONCE, async (row) =>
      row.kind === 'completed' ? { ...row, output: await load(artifacts, row.output) } : row,
    );
  const unread: MappedRow<Stored<Output>>[] = [];
  for (const part of await load<Part[]>(artifacts, { artifact: rows.artifact, bytes: rows.bytes })) {
    if (part.last < from) continue;
    for (const row of await load<typeof unread>(artifacts, part.rows)) if (row.row >= from) unread.push(row);
    while (unread.length >= pageSize) yield await withOutputs(unread.splice(0, pageSize));
  }
  if (unread.length > 0) yield await withOutputs(unread);
}

/** Stores the outcomes, and returns the result of the map. No part may be empty. */
export async function storeOutcomes(
  artifacts: Pick<ArtifactStore, 'put'>,
  parts: AsyncIterable<readonly MappedRow<Stored>[]> | Iterable<readonly MappedRow<Stored>[]>,
): Promise<MapResult> {
  const put = (value: unknown): Promise<ArtifactReference> =>
    artifacts.put(Buffer.from(JSON.stringify(value)));
  const stored: Part[] = [];
  let [count, failed] = [0, 0];
  for await (const rows of parts) {
    count += rows.length;
    failed += rows.filter(({ kind }) => kind === 'failed').length;
    stored.push({ rows: await put(rows.map(withoutDetails)), last: count });
  }
  const { artifact, bytes } = await put(stored);
  return { rows: { type: 'rows', artifact, bytes, count }, completed: count - failed, failed };
}

/** The record of a batch's row has more fields. */
function withoutDetails(one: MappedRow<Stored>): MappedRow<Stored> {
  const base = { row: one.row, ...omitUndefined({ id: one.id }) };
  if (one.kind === 'completed')
    return { ...base, kind: one.kind, output: one.output, ...omitUndefined({ warnings: one.warnings }) };
  return { ...base, kind: one.kind, failure: { type: one.failure.type, message: one.failure.message } };
}
