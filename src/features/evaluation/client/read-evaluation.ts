/** The scores of an evaluation. They are records in the folder of its batch, so they are encrypted and deleted with it. */
import { batchFolder, batchRoot } from '../../batch/core/batch';
import type { ModelUsage } from '../../../core/budget/usage';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { RecordList } from '../../../storage/records/record-list';
import { type BatchClient, BatchIndex } from '../../batch/client/batch-index';

/** The score of one row. */
export interface ScoredRow {
  /** Number of the row in the batch, from 1. */
  readonly row: number;
  /** The field `id` of the row, if it has one. */
  readonly id?: string | number;
  /** Hash of the row without `expected`. Comparisons match rows by it. */
  readonly key: string;
  /** `failed`: the task has failed. `unscored`: the scorer or the judge has failed. Both have the score 0. */
  readonly kind: 'scored' | 'failed' | 'unscored';
  /** From 0 to 1. */
  readonly score: number;
  /** The scorer's explanation, or the error. */
  readonly reason?: string;
  /** The value in the file. Absent if the row has none. */
  readonly expected?: unknown;
  /** The beginning of the input and of the output, on one line. The batch has the whole values. */
  readonly preview: { readonly input: string; readonly output?: string };
  /** Time from the row's start to its end, without the judge. */
  readonly milliseconds: number;
}

export interface Evaluation {
  /** Id of the batch that ran the rows. */
  readonly id: string;
  readonly task: string;
  /** Description of the scorer, such as `exact` or `judge grader`. */
  readonly scorer: string;
  /** Mean score of all rows, from 0 to 1. */
  readonly score: number;
  /** The 95% confidence interval of `score`. */
  readonly interval: readonly [low: number, high: number];
  /** The lowest score that passes, if one was given. */
  readonly min?: number;
  /** False if a row is unscored or `score` is below `min`. Without `min`, also false if a row has failed. */
  readonly passed: boolean;
  /** Number of rows whose task has failed. */
  readonly failed: number;
  /** Number of rows whose scorer or judge has failed. */
  readonly unscored: number;
  /** Cost of the task and the judge together. */
  readonly usage: readonly ModelUsage[];
  /** The batch that ran the judge, and its part of `usage`. */
  readonly judge?: { readonly batch: string; readonly usage: readonly ModelUsage[] };
  /** Times of the completed rows, in ms. Absent if no row has completed. */
  readonly latency?: { readonly median: number; readonly p95: number; readonly max: number };
  /** All rows, in order. */
  readonly rows: readonly ScoredRow[];
}

/** Returns the latest scores of the batch `id`. Undefined if it is no evaluation, or is not scored yet. Needs no worker. */
export async function readEvaluation(client: BatchClient, id: string): Promise<Evaluation | undefined> {
  const batch = await new BatchIndex(client).byId(id);
  return batch && (await storedEvaluations(client.artifacts, batchRoot(id, batch.input)).read()).at(-1);
}

/** Returns the list that has one entry per scoring of the batch with this root. */
export function storedEvaluations(artifacts: ArtifactStore, root: string): RecordList<Evaluation> {
  return new RecordList(artifacts, `${batchFolder(root)}/evaluation/scores`);
}
