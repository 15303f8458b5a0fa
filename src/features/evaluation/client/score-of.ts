import { failureInfo } from '../../../core/errors/failure-info';
import { isRecord, shownJson } from '../../../core/values/json';
import { oneLine } from '../../../core/text/one-line';
import type { ScoredRow } from './read-evaluation';

export type Score = Pick<ScoredRow, 'kind' | 'score' | 'reason'>;

const REASON_MAXIMUM_LENGTH = 1000;

/** Runs a scorer. The row is unscored if it throws or returns no verdict. */
export async function scoreOf(scorer: () => unknown): Promise<Score> {
  try {
    const verdict = await scorer();
    const { score, reason } = isRecord(verdict) ? verdict : { score: verdict, reason: undefined };
    if (typeof score === 'boolean' || (typeof score === 'number' && score >= 0 && score <= 1)) {
      const explained = typeof reason === 'string' ? { reason: oneLine(reason, REASON_MAXIMUM_LENGTH) } : {};
      return { kind: 'scored', score: Number(score), ...explained };
    }
    const got = typeof verdict === 'number' ? String(verdict) : shownJson(verdict);
    return noScore(
      'unscored',
      `Expected true, false, a number from 0 to 1, or { score, reason }, got ${got}`,
    );
  } catch (error) {
    return noScore('unscored', failureInfo(error).message);
  }
}

export function noScore(kind: 'failed' | 'unscored', reason: string): Score {
  return { kind, score: 0, reason: oneLine(reason, REASON_MAXIMUM_LENGTH) };
}
