import type { FailureInfo } from '../errors/failures';
import { isLostReply } from '../errors/lost-reply';
import { valueAt } from '../values/json';
import type { CallOutcome } from './call-outcome';
import type { CallRecord } from './types';

export type StepOutcome = Extract<
  CallOutcome,
  { kind: 'completed' | 'idle' | 'unfinished' | 'failed' | 'denied' }
>;

/** Classifies a call that has run as a step: a delegate, or a tool with `compensate`. Returns undefined while it is open. */
export function classifyStep(record: CallRecord): StepOutcome | undefined {
  const { result, account, reports, noEffect, refused, stopped, hasOpenWork } = record;
  if (result === undefined) return undefined;
  // A call has an account if anything in it has failed or was replaced.
  const leavesWork = account && account.stays.length + account.unknown.length > 0;
  if ('failure' in result) {
    const effect = leavesWork ? 'possible' : 'none';
    return refused
      ? { kind: 'denied', effect, ...(stopped && { isStopped: true }) }
      : { kind: 'failed', effect };
  }
  const isIdle = reports?.listed[0]?.idle === true || noEffect === true || leavesWork === false;
  if (hasOpenWork) return { kind: 'unfinished', isIdle, effect: 'none' };
  return { kind: isIdle ? 'idle' : 'completed' };
}

/** Returns true if the step of a tool or of an agent in code has begun, and has failed because its own reply was lost. */
export function hasLostReply({ result, account, work = [], refused }: CallRecord): boolean {
  // A call that never began has no account. For one with delegates or replacements, the account decides.
  if (account === undefined || work.length !== 1 || refused) return false;
  if (result === undefined || !('failure' in result)) return false;
  return readLostReply(result.failure).isUnanswered === true || isLostReply(result.failure);
}

/** Returns the marks that the step of a tool has put into the details of its failure. */
export function readLostReply({ details }: FailureInfo): {
  readonly isUnanswered?: true;
  readonly hasReadKey?: true;
} {
  const [marks]: unknown[] = Array.isArray(details) ? details : [];
  if (valueAt(marks, ['isUnanswered']) !== true) return {};
  return { isUnanswered: true, ...(valueAt(marks, ['hasReadKey']) === true && { hasReadKey: true }) };
}
