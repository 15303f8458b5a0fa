/** The stored form of an ended call, with its decoder and its encoder. No rule reads these flags. */
import {
  type CallOutcome,
  type LeftEffect,
  type Remains,
  type Success,
  countAs,
} from '../../core/delegation/call-outcome';
import type { CountedOutcome } from '../../core/delegation/work-report';
import { assertNever } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { EndedCall } from './ended-call';

/** Stored data, so only add fields. {@link encodeOutcome} shows which outcome has which flags. */
export interface StoredOutcome {
  readonly outcome: CountedOutcome;
  readonly hasRun?: true;
  readonly isIdle?: true;
  readonly isRepeat?: true;
  readonly isReused?: true;
  readonly hasOpenWork?: true;
  readonly isUnanswered?: true;
  readonly isDenied?: true;
  readonly isStopped?: true;
  readonly isExpired?: true;
  readonly isSkipped?: true;
  readonly lasting?: true;
  readonly isUncertain?: true;
  readonly isPartlyDone?: true;
  readonly hasUsedOnce?: true;
  readonly isReported?: true;
  readonly hasReadKey?: true;
  readonly hasUnanswered?: true;
  readonly hasDoubt?: true;
  readonly shownInput?: string;
  readonly key?: string;
}

/** Stored data, so only add fields. */
export interface StoredCall extends StoredOutcome, Omit<EndedCall, 'outcome' | 'isUngated'> {
  /** Absent in 0.7.0 and earlier, which let equal writes run, and for a refused read. */
  readonly isGated?: true;
}

type Flags = Omit<StoredOutcome, 'outcome' | 'hasRun'>;

export function decodeCall(stored: StoredCall): EndedCall {
  const { name, input, answer, hasRun, isGated, isRead, hasOnlyRead, workspace, warnings } = stored;
  const { isOpen, excerpt, followsYes } = stored;
  const isUngated = (!isGated && !isRead) || undefined;
  return {
    input,
    answer,
    outcome: decodeOutcome(stored),
    ...omitUndefined({ followsYes }),
    ...omitUndefined({ name, hasRun, isUngated, isRead, hasOnlyRead, workspace, warnings, isOpen, excerpt }),
  };
}

/** The fields keep their order, because a stored value is named by the hash of its bytes. */
export function encodeCall(call: EndedCall): StoredCall {
  const { name, input, answer, hasRun, isRead, hasOnlyRead, workspace, warnings, isOpen, excerpt } = call;
  const { outcome, ...flags } = encodeOutcome(call.outcome);
  const named = { ...omitUndefined({ name }), input };
  if (isRead) return { ...named, outcome, answer, ...flags, isRead };
  const { isUnanswered, isRepeat, isReused, isExpired, lasting, isIdle, ...rest } = flags;
  // `last` also takes the flags of a new outcome.
  const { hasOpenWork, isPartlyDone, isUncertain, isDenied, isSkipped, ...last } = rest;
  return {
    ...named,
    answer,
    ...(!call.isUngated && { isGated: true }),
    ...(outcome !== 'done' && { outcome }),
    ...omitUndefined({ workspace, hasRun, isUnanswered, isRepeat, isReused, isExpired, lasting, isIdle }),
    ...omitUndefined({ warnings, hasOpenWork, isPartlyDone, isUncertain, hasOnlyRead }),
    ...last,
    ...omitUndefined({ followsYes: call.followsYes }),
    outcome,
    ...omitUndefined({ isDenied, isSkipped, isOpen, excerpt }),
  };
}

export function decodeOutcome(stored: StoredOutcome): CallOutcome {
  switch (stored.outcome) {
    case 'done':
      return stored.hasOpenWork ? decodeUnfinished(stored) : decodeSuccess(stored);
    case 'failed':
      return decodeFailure(stored);
    case 'refused':
      if (stored.isSkipped) return { kind: 'skipped', after: stored.isDenied ? 'no' : 'failure' };
      if (stored.isExpired) return { kind: 'expired' };
      if (!stored.isDenied) return { kind: 'refused', ...decodeRemains(stored) };
      return { kind: 'denied', ...decodeRemains(stored), ...omitUndefined({ isStopped: stored.isStopped }) };
    default:
      return assertNever(stored.outcome);
  }
}

function decodeSuccess({ isRepeat, isReused, isIdle }: Flags): Success {
  if (isRepeat) return { kind: 'reused', from: 'equalCall' };
  if (isReused) return { kind: 'reused', from: 'replacedAgent' };
  return { kind: isIdle ? 'idle' : 'completed' };
}

function decodeUnfinished(stored: Flags): CallOutcome {
  const { isIdle = false, hasUnanswered, hasDoubt } = stored;
  return {
    kind: 'unfinished',
    isIdle,
    effect: decodeEffect(stored),
    ...omitUndefined({ hasUnanswered, hasDoubt }),
  };
}

function decodeFailure(stored: StoredOutcome): CallOutcome {
  const { hasRun, isUnanswered, hasUsedOnce, isReported, hasReadKey, shownInput, key } = stored;
  if (isUnanswered)
    return { kind: 'unanswered', ...omitUndefined({ key, hasReadKey, hasUsedOnce, shownInput }) };
  const remains = decodeRemains(stored);
  // A handoff leaves `hasRun` out, but passes a failure on only if it has an effect.
  if (!hasRun && remains.effect === 'none') return { kind: 'invalid' };
  const returned = decodeSuccess(stored);
  return {
    kind: 'failed',
    ...remains,
    ...omitUndefined({ hasUsedOnce, isReported, hasReadKey }),
    ...(returned.kind !== 'completed' && { returned }),
  };
}

function decodeRemains(stored: Flags): Remains {
  return { effect: decodeEffect(stored), ...omitUndefined({ key: stored.key }) };
}

function decodeEffect({ isPartlyDone, isUncertain, lasting }: Flags): LeftEffect {
  if (isPartlyDone) return 'partial';
  if (isUncertain) return 'uncertain';
  return lasting ? 'possible' : 'none';
}

export function encodeOutcome(outcome: CallOutcome): StoredOutcome {
  return { outcome: countAs(outcome), ...encodeFlags(outcome) };
}

function encodeFlags(outcome: CallOutcome): Flags {
  switch (outcome.kind) {
    case 'completed':
    case 'invalid':
      return {};
    case 'idle':
      return { isIdle: true };
    case 'reused':
      return outcome.from === 'equalCall' ? { isRepeat: true } : { isReused: true };
    case 'unfinished':
      return {
        ...(outcome.isIdle && { isIdle: true }),
        hasOpenWork: true,
        ...encodeEffect(outcome.effect),
        ...omitUndefined({ hasUnanswered: outcome.hasUnanswered, hasDoubt: outcome.hasDoubt }),
      };
    case 'failed': {
      const { returned, hasUsedOnce, isReported, hasReadKey } = outcome;
      return {
        ...(returned && encodeFlags(returned)),
        ...encodeRemains(outcome),
        ...omitUndefined({ hasUsedOnce, isReported, hasReadKey }),
      };
    }
    case 'unanswered': {
      const { hasReadKey, hasUsedOnce, shownInput } = outcome;
      return {
        isUnanswered: true,
        ...encodeRemains({ ...outcome, effect: 'possible' }),
        ...omitUndefined({ hasReadKey, hasUsedOnce, shownInput }),
      };
    }
    case 'denied':
      return {
        ...encodeRemains(outcome),
        isDenied: true,
        ...omitUndefined({ isStopped: outcome.isStopped }),
      };
    case 'expired':
      return { isExpired: true };
    case 'skipped':
      return { ...(outcome.after === 'no' && { isDenied: true }), isSkipped: true };
    case 'refused':
      return encodeRemains(outcome);
    default:
      return assertNever(outcome);
  }
}

function encodeRemains({ effect, key }: Remains): Flags {
  return { ...(effect !== 'none' && { lasting: true }), ...encodeEffect(effect), ...omitUndefined({ key }) };
}

function encodeEffect(effect: LeftEffect): Flags {
  if (effect === 'partial') return { isPartlyDone: true };
  return effect === 'uncertain' ? { isUncertain: true } : {};
}
