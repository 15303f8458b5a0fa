/** The rules that judge a call by the calls before it. A call that an earlier attempt has begun has passed them. */
import { type CallOutcome, countAs, followsNo, readRemains } from '../../core/delegation/call-outcome';
import { assertNever } from '../../core/values/json';
import type { EarlierCall, GateFacts, History, Rule } from './types';
import { isCompletedWrite, mayHaveChanged } from './writes';

/** After a write that did not complete, the later writes of its answer do not run. They may depend on it. */
export const refuseAfterFailure: Rule = ({ name, hasBegun, history }) => {
  if (hasBegun || !history?.isWrite) return undefined;
  const failed = history.waited.find(
    ({ isWrite, isTolerated, outcome }) => isWrite && !isTolerated && !isFinished(outcome),
  );
  if (failed === undefined) return undefined;
  const cause = failed.name === undefined ? 'a call of an unknown tool' : `the call of ${failed.name}`;
  const rationale = `The call of ${name} did not run, because ${cause} before it did not complete`;
  return {
    kind: 'refuse',
    reason: followsNo(failed.outcome) ? 'earlierNo' : 'earlierFailure',
    rationale,
    message: `${rationale}. Call ${name} again if it is still right.`,
  };
};

/** A person's no applies to equal calls too, until another write completes or a person sends a message. */
export const refuseAfterNo: Rule = (facts) => {
  const { name, hasBegun, history } = facts;
  if (hasBegun || history === undefined) return undefined;
  const recent = history.calls.slice(
    Math.max(history.messageAt, history.calls.findLastIndex(isCompletedWrite) + 1),
  );
  if (!recent.some((call) => isEqual(call, facts) && call.outcome.kind === 'denied')) return undefined;
  const rationale = `A person has already refused this call of ${name}`;
  return { kind: 'refuse', reason: 'no', rationale, message: `${rationale}. Do not repeat it.` };
};

/**
 * A write that stands does not run again automatically. The first repeat gets the earlier result, unless that may be stale.
 * Otherwise a person decides.
 */
export const guardEqualWrite: Rule = (facts) => {
  const { rights, hasBegun, stored, count, history } = facts;
  if (stored?.reuses) return { kind: 'reuse', reason: 'repeat' };
  if (hasBegun || !history?.isWrite || rights.repeatable) return undefined;
  const equal = history.calls.filter((call) => isEqual(call, facts) && judgeRepeat(call) !== 'run');
  // An agent that has yet to make a required call does not repeat that of another agent.
  const standing = equal.filter(({ isOfOtherAgent }) => !(isOfOtherAgent && count?.isUnmet));
  const last = standing.at(-1);
  if (last === undefined || standing.length < (count?.min ?? 0)) return undefined;
  const hasChanged = history.calls.slice(history.calls.indexOf(last) + 1).some(mayHaveChanged);
  const isStale = hasChanged || last.workspace !== history.workspace;
  if (!isStale && !last.isOfOtherAgent && judgeRepeat(last) === 'reuse')
    return { kind: 'reuse', reason: 'repeat' };
  const ofFinished = standing.some(({ isOfEarlierCall }) => isOfEarlierCall) ? 'earlierCall' : 'repeat';
  const reason = isFinished(last.outcome) ? ofFinished : 'unfinishedRepeat';
  return { kind: 'ask', reason, terms: { asks: 'always', repeats: true } };
};

/**
 * The second try of a call that has failed keeps its key, so that the service does not repeat what the first has done.
 * `isUndone`: true if a call that throws is undone. Its key is then used up.
 */
export function findKeptKey(name: string, history: History, isUndone = false): string | undefined {
  const decides = ({ outcome }: EarlierCall): boolean =>
    countAs(outcome) === 'done' ||
    readRemains(outcome).key !== undefined ||
    (isUndone && (outcome.kind === 'failed' || outcome.kind === 'unanswered'));
  const last = history.calls.findLast((call) => isEqual(call, { name, history }) && decides(call));
  return last && readRemains(last.outcome).key;
}

export function isEqual(call: EarlierCall, { name, history }: Pick<GateFacts, 'name' | 'history'>): boolean {
  return call.name === name && call.input === history?.input;
}

/** Returns the verdict on an equal call that directly follows this one. */
function judgeRepeat({ isWrite, outcome }: EarlierCall): 'run' | 'reuse' | 'ask' {
  switch (outcome.kind) {
    case 'completed':
      return isWrite ? 'reuse' : 'run';
    case 'reused':
      if (!isWrite) return 'run';
      // The model has read the note on the first repeat, and insists.
      return outcome.from === 'equalCall' ? 'ask' : 'reuse';
    case 'unfinished':
    case 'failed':
    case 'denied':
    case 'refused':
      return outcome.effect === 'uncertain' || outcome.effect === 'partial' ? 'ask' : 'run';
    // `guardUnknownOutcome` asks after an unanswered call.
    case 'unanswered':
    case 'idle':
    case 'expired':
    case 'skipped':
    case 'invalid':
      return 'run';
    default:
      return assertNever(outcome);
  }
}

/** Returns true if later writes may build on the call. */
function isFinished(outcome: CallOutcome): boolean {
  return countAs(outcome) === 'done' && outcome.kind !== 'unfinished';
}
