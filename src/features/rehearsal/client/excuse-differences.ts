/** Decides which differences do not count. Only texts and the order of reads can be excused. */
import type { Score } from '../../evaluation/client/score-of';
import type { CallRef } from '../call/types';
import { isAtMostWord } from './changed-fields';
import { type Difference, type Question, compareAnswers } from './compare-answers';
import type { AnswerPair } from './pair-calls';
import type { ExcusedGroup } from './rehearsal';
import type { RehearsalPlan } from './rehearsal-records';

export interface ScoredDifference extends Difference {
  readonly ref: CallRef;
  readonly verdict?: Score;
}

export type Excuse = (difference: ScoredDifference) => ExcusedGroup['reason'] | undefined;

const LOWEST_EQUAL_SCORE = 0.5;
/** Standard deviations by which a text may change more often than in the baseline. Chance exceeds it about once in 1,000. */
const TOLERANCE = 3;

/** `name` is a whole field, such as `refund.note`, or its end, such as `note`. */
export function matchesField(name: string, field: string): boolean {
  return `.${field}`.endsWith(`.${name}`);
}

/** Returns the texts of one call that need a verdict. */
export function listQuestions(answers: AnswerPair, plan: RehearsalPlan): Question[] {
  if (!plan.hasScorer) return [];
  const [differences = []] = compareAnswers([answers]);
  // A plan of 0.3.0 has verdicts only for answers with equal tool calls.
  if (!plan.scoresFields && differences.some(({ kind }) => kind !== 'texts')) return [];
  const questions = differences.flatMap((one) => (isProse(one, plan.prose) ? [] : (one.question ?? [])));
  return [...new Map(questions.map((one) => [one.record, one])).values()];
}

/** `baseline`: the differences of the unchanged requests. */
export function makeExcuse(
  differences: readonly ScoredDifference[],
  baseline: readonly ScoredDifference[],
  prose: readonly string[] | undefined,
): Excuse {
  const [changed, varied] = [countVariations(differences), countVariations(baseline)];
  const proseFields = new Set(differences.filter((one) => isProse(one, prose)).map(({ field }) => field));
  return (difference) => {
    const { kind, aspect, question, field, change } = difference;
    if (aspect === 'order') return kind === 'reads' ? 'order' : undefined;
    // A single word looks like a choice, unless the same field has a text in another answer.
    if (proseFields.has(field) && [change?.before, change?.after].every(isAtMostWord)) return 'prose';
    if (question === undefined) return undefined;
    if (isProse(difference, prose)) return 'prose';
    if (isAccepted(difference)) return 'judge';
    const key = nameVariation(difference);
    const [count, noise] = [changed.get(key) ?? 0, varied.get(key) ?? 0];
    return noise > 0 && count - noise <= TOLERANCE * Math.sqrt(count + noise) ? 'baseline' : undefined;
  };
}

function isProse({ field, question }: Difference, prose: readonly string[] = []): boolean {
  return field !== undefined && question !== undefined && prose.some((name) => matchesField(name, field));
}

function isAccepted({ verdict }: ScoredDifference): boolean {
  return verdict !== undefined && verdict.score >= LOWEST_EQUAL_SCORE;
}

/**
 * Counts the calls in which a text has varied. Accepted texts are left out: if a judge accepts all
 * texts of the baseline, its objection to a new one is no noise.
 */
function countVariations(differences: readonly ScoredDifference[]): Map<string, number> {
  const calls = new Map<string, Set<CallRef>>();
  for (const one of differences) {
    if (one.field === undefined || one.question === undefined || one.followsValue || isAccepted(one))
      continue;
    // A text with other numbers also has another wording.
    for (const aspect of one.aspect === 'facts' ? (['facts', 'wording'] as const) : [one.aspect]) {
      const key = nameVariation({ ...one, aspect });
      calls.set(key, (calls.get(key) ?? new Set<CallRef>()).add(one.ref));
    }
  }
  return new Map([...calls].map(([key, { size }]) => [key, size]));
}

function nameVariation({ ref, field, aspect }: ScoredDifference): string {
  return JSON.stringify([ref.agent, field, aspect]);
}
