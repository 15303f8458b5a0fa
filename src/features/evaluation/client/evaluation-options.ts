import type { ScorerInput } from '../core/judge-task';
import { inputInvalid } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { validName, validTaskId } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import { type BatchOptions, checkedOptions } from '../../batch/client/batch-options';

/** The result of a scorer or a judge. Numbers are from 0 to 1, and true is 1. */
export type Verdict = boolean | number | { readonly score: boolean | number; readonly reason?: string };

export type ScoreFunction = (row: ScorerInput) => Verdict | Promise<Verdict>;

/** `fields` scores the share of equal fields: those of `expected`, or the listed ones. `judge` names an agent. */
export type Scorer =
  'exact' | 'fields' | { readonly fields: readonly string[] } | { readonly judge: string } | ScoreFunction;

export interface EvaluationOptions
  extends Pick<
    BatchOptions,
    | 'task'
    | 'rows'
    | 'fileField'
    | 'encoding'
    | 'sheet'
    | 'acceptLines'
    | 'atOnce'
    | 'budget'
    | 'context'
    | 'tenant'
  > {
  /** Name of the column or field with the right answers. The task does not receive it. Default `expected`. */
  readonly expected?: string;
  /** Default `exact`, or `fields` if the rows have columns such as `expected.team`. */
  readonly scorer?: Scorer;
  /** The lowest score that passes, from 0 to 1. */
  readonly min?: number;
  /** Id of an earlier evaluation. The result then has a `comparison`. */
  readonly compare?: string;
  /** Default: a new id. An existing evaluation continues, or its outputs are scored again. */
  readonly id?: string;
  /** Runs a task or a judge that can write, with its real effects. Default false: the evaluation throws InputInvalid. */
  readonly allowWrites?: boolean;
  /** Ends the wait with its reason. The batch continues. */
  readonly signal?: AbortSignal;
}

const OPTIONS = {
  task: true,
  rows: true,
  fileField: true,
  encoding: true,
  sheet: true,
  acceptLines: true,
  atOnce: true,
  budget: true,
  context: true,
  tenant: true,
  expected: true,
  scorer: true,
  min: true,
  compare: true,
  id: true,
  allowWrites: true,
  signal: true,
} as const;

/** Returns the options of the batch. Throws InputInvalid and NameInvalid. */
export function batchOptionsOf(options: EvaluationOptions): BatchOptions {
  refuseUnknownOptions('client.evaluate', options, OPTIONS);
  const { scorer = 'exact', min = 0, compare, expected, task, rows } = options;
  if (typeof min !== 'number' || !(min >= 0 && min <= 1))
    throw inputInvalid('`min`', 'a number from 0 to 1', min);
  if (compare !== undefined) validTaskId(compare);
  if (expected !== undefined && (typeof expected !== 'string' || expected.trim() === ''))
    throw inputInvalid('`expected`', 'the name of a column', expected);
  checkScorer(scorer);
  const { fileField, encoding, sheet, acceptLines, id, atOnce, budget, context, tenant } = options;
  return checkedOptions({
    task,
    rows,
    ...omitUndefined({ fileField, encoding, sheet, acceptLines, id, atOnce, budget, context, tenant }),
  });
}

function checkScorer(scorer: unknown): void {
  if (scorer === 'exact' || scorer === 'fields' || typeof scorer === 'function') return;
  const { judge, fields } = isRecord(scorer) && Object.keys(scorer).length === 1 ? scorer : {};
  if (typeof judge === 'string') return void validName('agent', judge);
  if (Array.isArray(fields) && fields.length > 0 && fields.every((one) => typeof one === 'string' && one))
    return;
  throw inputInvalid(
    '`scorer`',
    '"exact", "fields", { fields: [NAME] }, { judge: AGENT } or a function',
    scorer,
  );
}

/** Returns the name of the agent if the scorer is a judge. */
export function judgeOf(scorer: Scorer | undefined): string | undefined {
  return typeof scorer === 'object' && 'judge' in scorer ? scorer.judge : undefined;
}
