import type { BatchHandle, RowResult } from '../../batch/client';
import { resultLine } from '../../batch/client/results/result-line';
import { ResultsTable } from '../../batch/client/results/results-table';
import type { UndoStatus } from '../../../core/saga/take-back';
import { formatUndo } from '../../../format/undo';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { ResultsFormat } from '../api';
import type { ScoreOf } from './row-scores';

const PIECE_LENGTH = 64 * 1024;

interface RowDetails {
  readonly scoreOf: ScoreOf;
  /** The key is the number in the id of the row. */
  readonly undos: ReadonlyMap<number, UndoStatus>;
}

/** Yields the text of the rows that have ended, as `cadre batch --out` writes it, with their scores and undos. */
export async function* resultsText(
  batch: BatchHandle,
  { scoreOf, undos }: RowDetails,
  format: ResultsFormat,
  signal: AbortSignal,
): AsyncGenerator<string> {
  const readDetails = ({ row, firstRow = row, kind }: RowResult): object => {
    const { expected, score, reason } = scoreOf(row, kind) ?? {};
    return omitUndefined({ expected, score, reason, undo: formatUndo(undos.get(firstRow)) });
  };
  if (format === 'jsonl') {
    let piece = '';
    for await (const result of batch.finished()) {
      piece += resultLine(result, readDetails(result));
      if (piece.length < PIECE_LENGTH) continue;
      yield piece;
      piece = '';
    }
    yield piece;
    return;
  }
  const table = new ResultsTable(',');
  try {
    await table.addInputs(batch.inputs(), []);
    const rows: number[] = [];
    for await (const result of batch.finished()) {
      signal.throwIfAborted();
      table.add(result, readDetails(result));
      rows.push(result.row);
    }
    yield* table.text(rows);
  } finally {
    table.close();
  }
}
