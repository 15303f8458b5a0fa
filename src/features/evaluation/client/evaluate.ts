/**
 * Runs an evaluation: a batch of the rows without their expected values, then the scorer.
 *
 * 1. A judge runs in a second batch, with the rest of the budget. Only this batch has the expected values.
 * 2. Scores are stored when all rows have one. A batch that stops throws, and leaves no score.
 */
import { JUDGE_TASK, batchId, idOfRow } from '../../batch/core/batch';
import type { JudgeRow, ScorerInput } from '../core/judge-task';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError } from '../../../core/errors/failures';
import { canonicalJson } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { oneLine } from '../../../core/text/one-line';
import { orAborted } from '../../../core/time/or-aborted';
import { type ModelUsage, addUsage } from '../../../core/budget/usage';
import { warnOfIgnored } from '../../../util/warn-of-options';
import type { BatchHandle, RowResult } from '../../batch/client';
import { type BatchClient, BatchIndex, ownerOfBatch } from '../../batch/client/batch-index';
import type { BatchOptions } from '../../batch/client/batch-options';
import { BatchReader } from '../../batch/client/batch-reader';
import type { FoundBatch } from '../../batch/client/find-batch';
import { type GivenRows, sourceOf, storeGiven } from '../../batch/client/given-rows';
import { type StartContext, startFound } from '../../batch/client/start-batch';
import { lineOf } from '../../batch/client/stored-rows';
import { mapConcurrently } from '../../../util/map-concurrently';
import { builtInScorer, findUnknownField } from './built-in-scorers';
import {
  type Case,
  EXPECTED_COLUMN,
  keyOf,
  requireExpected,
  warningsOfColumns,
  withoutExpected,
} from './cases';
import { type Comparison, compareEvaluations } from './compare-evaluations';
import { type EvaluationOptions, type Scorer, batchOptionsOf, judgeOf } from './evaluation-options';
import { findEvaluation, runningTeams } from './find-evaluation';
import { judgeList } from './judge-batches';
import { type Evaluation, type ScoredRow, readEvaluation, storedEvaluations } from './read-evaluation';
import { remainingBudget } from './remaining-budget';
import { type Score, noScore, scoreOf } from './score-of';
import { summarize } from './summarize';
import { Upload } from '../../../storage/copies/upload';
import { findCommonTeam } from '../../../core/team/same-team';

export interface EvaluationResult extends Evaluation {
  /** Present if the options have `compare`. */
  readonly comparison?: Comparison;
}

/** The caller's part in an evaluation. */
export interface EvaluationContext extends Pick<StartContext, 'ignored' | 'starts' | 'team'> {
  /** Checks the stored rows before anything starts. */
  check?(rows: GivenRows): Promise<void>;
  /** Called when the batch of the task or of the judge has started. */
  follows?(batch: BatchHandle): void;
}

/** A row that has ended. */
interface Answer extends ScorerInput {
  readonly result: RowResult;
}

interface Scoring {
  readonly scores: ReadonlyMap<number, Score>;
  readonly judge?: Evaluation['judge'];
}

const PREVIEW_LENGTH = 200;
const SCORERS_AT_ONCE = 8;

export async function evaluate(client: BatchClient, options: EvaluationOptions): Promise<EvaluationResult> {
  const teams = (await runningTeams(client)).map(({ team }) => team);
  return runEvaluation(client, options, {
    team: findCommonTeam(teams),
    ignored: (option, reason) => warnOfIgnored('client.evaluate', options as BatchOptions, [option], reason),
    starts({ warnings }) {
      for (const warning of warnings) process.emitWarning(warning, { code: 'CADRE_BATCH' });
    },
  });
}

export function runEvaluation(
  client: BatchClient,
  options: EvaluationOptions,
  context: EvaluationContext,
): Promise<EvaluationResult> {
  return new EvaluationRun(client, options, context).execute();
}

class EvaluationRun {
  private readonly began = Date.now();
  private readonly batchOptions: BatchOptions;
  private readonly signal: AbortSignal;

  constructor(
    private readonly client: BatchClient,
    private readonly options: EvaluationOptions,
    private readonly context: EvaluationContext,
  ) {
    this.batchOptions = batchOptionsOf(options);
    this.signal = options.signal ?? new AbortController().signal;
  }

  async execute(): Promise<EvaluationResult> {
    const { client, options, context, batchOptions } = this;
    const upload = new Upload(client.artifacts);
    const earlier = await this.earlier();
    const cases: Case[] = [];
    const { expected: column = EXPECTED_COLUMN } = options;
    const stored = await storeGiven(upload, withoutExpected(await sourceOf(options, upload), cases, column));
    const columns = Object.keys((await stored.inputs.at(1)) ?? {});
    const given = { ...stored, warnings: [...stored.warnings, ...warningsOfColumns(cases, columns)] };
    const scorer = options.scorer ?? (cases.some(hasFieldColumns) ? 'fields' : 'exact');
    const isBuiltIn = typeof scorer !== 'function' && judgeOf(scorer) === undefined;
    if (isBuiltIn || options.expected !== undefined) requireExpected(cases, column, columns);
    const functions = scoreFunctions(scorer, cases, given);
    await context.check?.(given);
    const found = await findEvaluation(client, batchOptions, given, context.team);
    await upload.commit(ownerOfBatch(client, found.id));
    const batch = await this.start(found, batchOptions);
    const answers: Answer[] = [];
    for await (const result of batch.results({ signal: this.signal })) {
      const output = result.kind === 'completed' ? result.output : undefined;
      const { expected } = cases[result.row - 1] as Case;
      answers.push({ result, input: await given.inputs.at(result.row), output, expected });
    }
    answers.sort((a, b) => a.result.row - b.result.row);
    const usage = await usageOf(batch);
    const completed = answers.filter(({ result }) => result.kind === 'completed');
    const agent = judgeOf(scorer);
    const { scores, judge } = await (agent === undefined
      ? this.score(functions, completed)
      : this.judge(agent, completed, batch, usage));
    const times = await this.rowTimes(batch);
    const rows = answers.map((one) => scoredRow(one, scores.get(one.result.row), times.get(one.result.row)));
    const evaluation: Evaluation = {
      id: batch.id,
      task: options.task,
      scorer: formatScorer(scorer),
      ...summarize(rows, options.min),
      usage: addUsage(usage, judge?.usage ?? []),
      ...omitUndefined({ judge }),
      rows,
    };
    await this.store(batch, evaluation);
    return earlier ? { ...evaluation, comparison: compareEvaluations(earlier, rows) } : evaluation;
  }

  private async earlier(): Promise<Evaluation | undefined> {
    const { compare } = this.options;
    if (compare === undefined) return undefined;
    const earlier = await readEvaluation(this.client, compare);
    if (earlier !== undefined) return earlier;
    throw new CadreError('TaskNotFound', `There is no finished evaluation "${compare}" to compare with`);
  }

  private async start(found: FoundBatch, options: BatchOptions): Promise<BatchHandle> {
    const { context } = this;
    const { allowWrites, scorer } = this.options;
    // The options have no effect on a finished batch, but they apply to the judge.
    const isForJudge = options.task !== JUDGE_TASK && judgeOf(scorer) !== undefined;
    this.signal.throwIfAborted();
    const batch = await startFound(this.client, found, options, {
      ...context,
      ...(allowWrites !== true && { readOnly: omitUndefined({ judge: judgeOf(scorer) }) }),
      ignored(option, reason) {
        if (!isForJudge || found.known?.state !== 'completed') context.ignored(option, reason);
      },
    });
    context.follows?.(batch);
    return batch;
  }

  private async score(functions: readonly RowScorer[], answers: readonly Answer[]): Promise<Scoring> {
    const { scorer } = this.options;
    const fields = typeof scorer === 'object' && 'fields' in scorer ? scorer.fields : [];
    const outputs = answers.map(({ output }) => output);
    const problem = findUnknownField(fields, outputs);
    if (problem !== undefined)
      return { scores: new Map(answers.map(({ result }) => [result.row, noScore('unscored', problem)])) };
    const scores = await mapConcurrently(answers, SCORERS_AT_ONCE, async ({ result: { row }, ...given }) => {
      this.signal.throwIfAborted();
      const score = scoreOf(() => functions[row - 1]?.(structuredClone(given)));
      return [row, await orAborted(score, this.signal)] as const;
    });
    return { scores: new Map(scores) };
  }

  private async judge(
    judge: string,
    answers: readonly Answer[],
    { id: evaluation, root }: BatchHandle,
    usage: readonly ModelUsage[],
  ): Promise<Scoring> {
    const { client } = this;
    const scores = new Map<number, Score>();
    const rows = answers.flatMap(({ result: { row }, ...given }): JudgeRow[] => {
      const one = { judge, id: row, given: omitUndefined(given) as ScorerInput };
      try {
        lineOf(one, row);
        return [one];
      } catch (error) {
        scores.set(row, noScore('unscored', `Too large for the judge. ${failureInfo(error).message}`));
        return [];
      }
    });
    if (rows.length === 0) return { scores };
    const given = await storeGiven(client.artifacts, { rows, fromTable: false });
    const id = `${evaluation}.${batchId({ task: 'judge', ranges: given.rows.ranges })}`;
    await judgeList(client.artifacts, root).add(id, (other) => other === id);
    const known = await new BatchIndex(client).requireOwn(id);
    // A new batch of the judge shares the limits with which the task has run.
    const shared = known ? undefined : (await new BatchIndex(client).byId(evaluation))?.input.budget?.given;
    const budget = shared ? { ...shared, ...this.batchOptions.budget } : this.batchOptions.budget;
    const elapsed = Date.now() - this.began;
    const batch = await this.start(
      { ...given, id, names: [], ...omitUndefined({ known }) },
      {
        ...this.batchOptions,
        task: JUDGE_TASK,
        ...(budget && { budget: await remainingBudget(client, budget, { root, usage, elapsed }) }),
      },
    );
    for await (const result of batch.results({ signal: this.signal })) {
      const score =
        result.kind === 'completed'
          ? await scoreOf(() => result.output)
          : noScore('unscored', `${result.failure.type}: ${result.failure.message}`);
      scores.set((rows[result.row - 1] as JudgeRow).id, score);
    }
    return { scores, judge: { batch: id, usage: await usageOf(batch) } };
  }

  /** Returns the time in ms between the first and the last journal entry of each row. */
  private async rowTimes({ id, root }: BatchHandle): Promise<Map<number, number>> {
    const times = new Map<number, number>();
    const known = await new BatchIndex(this.client).byId(id);
    if (known === undefined) throw new CadreError('TaskNotFound', `The batch "${id}" was deleted`);
    const reader = new BatchReader(this.client.temporal, this.client.artifacts, root, known.input);
    for (const range of (await reader.ranges()).keys()) {
      for (const [row, entries] of (await reader.history(range)).entries) {
        const [first, end] = [entries[0], entries.find(({ facts }) => facts?.end)];
        if (first && end) times.set(row, Math.max(0, end.at - first.at));
      }
    }
    return times;
  }

  private async store({ root }: BatchHandle, evaluation: Evaluation): Promise<void> {
    const list = storedEvaluations(this.client.artifacts, root);
    const older = new Set((await list.read()).slice(0, -1));
    const json = canonicalJson(evaluation);
    await list.add(evaluation, (other) => !older.has(other) && canonicalJson(other) === json);
  }
}

type RowScorer = (given: ScorerInput) => unknown;

/** Returns one function per row, or none for a judge. Throws InputInvalid if a row does not fit the scorer. */
function scoreFunctions(scorer: Scorer, cases: readonly Case[], given: GivenRows): RowScorer[] {
  if (typeof scorer === 'function') return cases.map(() => scorer);
  if (typeof scorer === 'object' && 'judge' in scorer) return [];
  return cases.map((one, index) => {
    const score = builtInScorer(scorer, one, given.rows, given.place(index + 1) ?? `row ${index + 1}`);
    return ({ output }) => score(output);
  });
}

function hasFieldColumns({ columns }: Case): boolean {
  return columns.size > 0 && !columns.has('');
}

function formatScorer(scorer: Scorer): string {
  if (typeof scorer === 'string') return scorer;
  if (typeof scorer === 'function') return 'function';
  return 'judge' in scorer ? `judge ${scorer.judge}` : `fields ${scorer.fields.join(', ')}`;
}

function scoredRow({ result, input, output, expected }: Answer, score?: Score, milliseconds = 0): ScoredRow {
  const isFailed = result.kind === 'failed';
  return {
    row: result.row,
    ...idOfRow(input),
    key: keyOf(input),
    ...(isFailed
      ? noScore('failed', `${result.failure.type}: ${result.failure.message}`)
      : (score ?? noScore('unscored', 'The judge has no result for this row'))),
    ...omitUndefined({ expected }),
    preview: { input: previewOf(input), ...(isFailed ? {} : { output: previewOf(output) }) },
    milliseconds,
  };
}

function previewOf(value: unknown): string {
  return oneLine(typeof value === 'string' ? value : JSON.stringify(value ?? null), PREVIEW_LENGTH);
}

async function usageOf(batch: BatchHandle): Promise<ModelUsage[]> {
  return addUsage(...Object.values((await batch.status()).usage));
}
