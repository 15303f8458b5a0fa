/**
 * The one outcome of a model's call. Rules switch over it, so the compiler names each rule that a new outcome must decide.
 *
 * `classify-call.ts` finds it in the record of a tool, and `classify-step.ts` in that of a step. A transcript stores it
 * through `storage/transcript/stored-call.ts`.
 */
import { assertNever } from '../values/json';
import type { CountedOutcome } from './work-report';

export type CallOutcome =
  | Success
  /** A delegate has answered, but has left work open. `isIdle`: it began no write. */
  | {
      readonly kind: 'unfinished';
      readonly isIdle: boolean;
      readonly effect: LeftEffect;
      /** Present if that work includes an unanswered write. */
      readonly hasUnanswered?: true;
      /** Present if the records do not decide whether that work is complete after all. */
      readonly hasDoubt?: true;
    }
  | ({
      readonly kind: 'failed';
      /** Present if the tool has thrown after it called `once`. */
      readonly hasUsedOnce?: true;
      /** Present if the tool has not thrown, and its result only says that it has failed. */
      readonly isReported?: true;
      /** Present with `isReported` if the tool has read its idempotency key. */
      readonly hasReadKey?: true;
      /** Present if the call was idle or reused, and its `toModelOutput` has turned the result into an error. */
      readonly returned?: Success;
    } & Remains)
  /** The reply was lost, so the call may have had its effect. */
  | ({
      readonly kind: 'unanswered';
      /** Present if the tool has read its idempotency key, so that its service can recognise an equal call. */
      readonly hasReadKey?: true;
      readonly hasUsedOnce?: true;
      /** The beginning of the input as JSON, for the questions of later writes. */
      readonly shownInput?: string;
    } & Pick<Remains, 'key'>)
  /** A person has said no to the call or to an equal one, or has stopped its step (`isStopped`). */
  | ({ readonly kind: 'denied'; readonly isStopped?: true } & Remains)
  /** No person has answered the call's question in time. */
  | { readonly kind: 'expired' }
  /** The call did not run, because an earlier write of its answer did not complete. */
  | { readonly kind: 'skipped'; readonly after: 'no' | 'failure' }
  /** A rule or a limit has refused the call. A no also becomes this if a person has sent a message before a handoff. */
  | ({ readonly kind: 'refused' } & Remains)
  /** The call did not start, because its tool is unknown or its input does not match the schema. */
  | { readonly kind: 'invalid' };

export type Success =
  | { readonly kind: 'completed' }
  /** A delegate that could write has completed without a write. */
  | { readonly kind: 'idle' }
  /** The call did not run, and has got an earlier result. */
  | { readonly kind: 'reused'; readonly from: 'equalCall' | 'replacedAgent' };

/**
 * The effect that an incomplete call has left, and that no undo takes back.
 *
 * - `possible`: it may have had an effect. A second try may run, with the same idempotency key if the call has one.
 * - `uncertain`: it may have had an effect, and a second try would get neither its key nor its effects of `once`.
 * - `partial`: a delegate has completed a write, which a second call would repeat.
 */
export type LeftEffect = 'none' | 'possible' | 'uncertain' | 'partial';

export interface Remains {
  readonly effect: LeftEffect;
  /** Present if the call has no undo: the idempotency key of a tool, or the step of an agent in code. A second try keeps it. */
  readonly key?: string;
}

/** Returns the column of a report in which the call counts. `done`: the model has got a result that reports no failure. */
export function countAs(outcome: CallOutcome): CountedOutcome {
  switch (outcome.kind) {
    case 'completed':
    case 'idle':
    case 'reused':
    case 'unfinished':
      return 'done';
    case 'failed':
    case 'unanswered':
    case 'invalid':
      return 'failed';
    case 'denied':
    case 'expired':
    case 'skipped':
    case 'refused':
      return 'refused';
    default:
      return assertNever(outcome);
  }
}

/** Returns true if the model has got a result, behind which is the work of this call or of an earlier one. */
export function hasWorked(outcome: CallOutcome): boolean {
  switch (outcome.kind) {
    case 'completed':
    case 'reused':
      return true;
    case 'unfinished':
      return !outcome.isIdle;
    case 'idle':
    case 'failed':
    case 'unanswered':
    case 'denied':
    case 'expired':
    case 'skipped':
    case 'refused':
    case 'invalid':
      return false;
    default:
      return assertNever(outcome);
  }
}

export function readRemains(outcome: CallOutcome): Remains {
  switch (outcome.kind) {
    case 'unfinished':
    case 'failed':
    case 'denied':
    case 'refused':
      return outcome;
    case 'unanswered':
      return { ...outcome, effect: 'possible' };
    case 'completed':
    case 'idle':
    case 'reused':
    case 'expired':
    case 'skipped':
    case 'invalid':
      return { effect: 'none' };
    default:
      return assertNever(outcome);
  }
}

/** Returns true if the model has got an error, although the call may have had a lasting effect. */
export function hasFailedWithEffect(outcome: CallOutcome): boolean {
  return countAs(outcome) !== 'done' && readRemains(outcome).effect !== 'none';
}

/**
 * Returns true if a second try runs only with the key of this call, or after a person's yes. Such a call takes no place
 * under `max` of the option `calls`, which would fail the step and undo its task while the write may stand.
 */
export function isInDoubt(outcome: CallOutcome): boolean {
  return outcome.kind === 'unanswered' || (outcome.kind === 'failed' && outcome.isReported === true);
}

/** Returns true if the call has got the result of an equal one. */
export function isRepeat(outcome: CallOutcome): boolean {
  return outcome.kind === 'reused' && outcome.from === 'equalCall';
}

/** Returns true if a person has stopped the call's step. */
export function wasStopped(outcome: CallOutcome): boolean {
  return outcome.kind === 'denied' && outcome.isStopped === true;
}

/** Returns true if a person's no has kept the call from completing. It may have been the no to an earlier call. */
export function followsNo(outcome: CallOutcome): boolean {
  return outcome.kind === 'denied' || (outcome.kind === 'skipped' && outcome.after === 'no');
}
