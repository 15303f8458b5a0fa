/** Reads one page of a batch's table. It keeps nothing between requests, and stops reading when the page is full. */
import type { BatchClient } from '../../batch/client/batch-index';
import { BatchReader } from '../../batch/client/batch-reader';
import { inputOfRun } from '../../batch/client/batch-workflow';
import { RowOrder } from '../../batch/client/row-order';
import { mapConcurrently } from '../../../util/map-concurrently';
import { type RowRange, type RowRecord, batchRoot } from '../../batch/core/batch';
import { isRemoved } from '../../batch/core/row-revisions';
import { CadreError } from '../../../core/errors/failures';
import { sumCost } from '../../../core/budget/usage';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { readInputs } from '../../batch/storage/stored-range';
import { cellOf, fieldsOf, textOf } from '../../../format/field';
import type { RowPage, RowsRequest, TableRow } from '../api';
import { readRowUndos } from './row-undos';
import { type ScoreOf, readScores } from './row-scores';
import { storedValue } from './stored-value';
import { omitUndefined } from '../../../core/values/omit-undefined';

const PAGE_ROWS = 50;
const READS_AT_ONCE = 8;

type Place = Pick<TableRow, 'row' | 'number' | 'outdated'>;

interface RowSource {
  readonly artifacts: ArtifactStore;
  readonly reader: BatchReader;
  readonly scoreOf: ScoreOf;
}

/** The rows of one range that the page may show, in the order of the table. */
interface Candidates {
  readonly index: number;
  readonly range: RowRange;
  readonly places: readonly Place[];
}

/** Returns the first rows from the position `from` that match the filter. Throws TaskNotFound. */
export async function batchRows(
  client: BatchClient,
  request: RowsRequest,
  signal?: AbortSignal,
): Promise<RowPage> {
  const { temporal, artifacts } = client;
  const { id, from = 1 } = request;
  const input = await inputOfRun(temporal, id);
  if (input === undefined) throw new CadreError('TaskNotFound', `There is no batch "${id}"`);
  const reader = new BatchReader(temporal, artifacts, batchRoot(id, input), input);
  const ranges = await reader.ranges();
  const left = candidatesOf(ranges, await RowOrder.read(artifacts, input, ranges), from);
  const source = { artifacts, reader, scoreOf: await readScores(client, id) };
  let found: TableRow[] = [];
  // After an update, the positions of different ranges may interleave.
  const isFull = (): boolean => (found[PAGE_ROWS]?.row ?? Infinity) < (left[0]?.places[0]?.row ?? 0);
  for (let count = 1; left.length > 0 && !isFull(); count = Math.min(2 * count, READS_AT_ONCE)) {
    signal?.throwIfAborted();
    const matches = await Promise.all(left.splice(0, count).map((one) => matchesOf(source, one, request)));
    found = [...found, ...matches.flat()].sort((a, b) => a.row - b.row).slice(0, PAGE_ROWS + 1);
  }
  const next = found[PAGE_ROWS]?.row;
  const page = found.slice(0, PAGE_ROWS);
  const completed = page.flatMap(({ state, number }) => (state === 'completed' ? [number] : []));
  const undos = await readRowUndos(temporal, id, completed);
  const rows = page.map((row) => ({ ...row, ...omitUndefined({ undo: undos.get(row.number) }) }));
  return { rows, ...(next === undefined ? {} : { next }) };
}

function candidatesOf(ranges: readonly RowRange[], order: RowOrder, from: number): Candidates[] {
  const placesOf = (range: RowRange): Place[] =>
    Array.from({ length: range.count }, (_, offset) => range.first + offset)
      .filter((number) => !isRemoved(range, number))
      .map((number) => order.placed({ row: number, number }))
      .filter(({ row }) => row >= from)
      .sort((a, b) => a.row - b.row);
  return ranges
    .map((range, index) => ({ index, range, places: placesOf(range) }))
    .filter(({ places }) => places.length > 0)
    .sort((a, b) => (a.places[0]?.row ?? 0) - (b.places[0]?.row ?? 0));
}

/** Returns the matching rows of a range, until there is one more than fits on a page. */
async function matchesOf(
  { artifacts, reader, scoreOf }: RowSource,
  { index, range, places }: Candidates,
  { shown = 'all', search = '' }: RowsRequest,
): Promise<TableRow[]> {
  const { records, states } = await reader.rows(index);
  const byNumber = new Map(records.map((record) => [record.row, record]));
  const stateOf = (number: number): TableRow['state'] =>
    byNumber.get(number)?.kind ?? (states.get(number)?.kind === 'task' ? 'task' : 'open');
  const left = places.filter(({ row, number }) => {
    const state = stateOf(number);
    if (shown === 'missed') return (scoreOf(row, state)?.score ?? 1) < 1;
    return shown === 'all' || shown === (state === 'task' ? 'open' : state);
  });
  if (left.length === 0) return [];
  const inputs = await readInputs(artifacts, range);
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const rowAt = async (place: Place): Promise<TableRow[]> => {
    const record = byNumber.get(place.number);
    const input = inputs[place.number - range.first];
    const output = record?.kind === 'completed' ? (await storedValue(artifacts, record.output)).value : '';
    const warnings = record?.kind === 'completed' ? record.warnings?.length : undefined;
    const scored = scoreOf(place.row, stateOf(place.number));
    const { expected = '', reason = '' } = scored ?? {};
    const text =
      words.length === 0 ? '' : textOf([input, output, errorOf(record), expected, reason]).toLowerCase();
    if (!words.every((word) => text.includes(word))) return [];
    return [
      {
        ...place,
        state: stateOf(place.number),
        input: fieldsOf(input, 'input'),
        output: record?.kind === 'completed' ? fieldsOf(output, 'result') : [],
        ...omitUndefined({ warnings }),
        error: cellOf(errorOf(record)),
        ...sumCost(record?.usage ?? []),
        ...(scored && {
          scored: {
            kind: scored.kind,
            score: scored.score,
            expected: cellOf(expected),
            reason: cellOf(reason),
          },
        }),
      },
    ];
  };
  const found: TableRow[] = [];
  while (left.length > 0 && found.length <= PAGE_ROWS)
    found.push(...(await mapConcurrently(left.splice(0, PAGE_ROWS + 1), READS_AT_ONCE, rowAt)).flat());
  return found;
}

function errorOf(record: RowRecord | undefined): string {
  return record?.kind === 'failed' ? `${record.failure.type}: ${record.failure.message}` : '';
}
