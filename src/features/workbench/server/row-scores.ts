import type { BatchClient } from '../../batch/client/batch-index';
import { type ScoredRow, readEvaluation } from '../../evaluation/client/read-evaluation';
import type { TableRow } from '../api';

/** Returns the score of a row that is now in `state`. */
export type ScoreOf = (row: number, state: TableRow['state']) => ScoredRow | undefined;

/** Reads the scores of a batch. The score of a failed row no longer counts once the row runs again. */
export async function readScores(client: BatchClient, id: string): Promise<ScoreOf> {
  const scores = new Map((await readEvaluation(client, id))?.rows.map((one) => [one.row, one]));
  return (row, state) => {
    const scored = scores.get(row);
    return state === (scored?.kind === 'failed' ? 'failed' : 'completed') ? scored : undefined;
  };
}
