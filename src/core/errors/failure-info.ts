import {
  ActivityFailure,
  ApplicationFailure,
  ApplicationFailureCategory,
  type ApplicationFailureOptions,
  CancelledFailure,
  TemporalFailure,
  TimeoutFailure,
} from '@temporalio/common';
import { isQuestionFailure } from '../task/questions';
import { isRefusal } from '../breaker/refusal';
import { readShortfall } from '../budget/account';
import type { Decision } from '../event-log/decision';
import { errorFields, pickErrorFields } from './error-fields';
import {
  EARLIER_ATTEMPT,
  type ErrorFields,
  type FailureInfo,
  type FailureType,
  isCadreError,
  isHandedBack,
} from './failures';
import { isRecord, jsonBytes, valueAt } from '../values/json';
import { truncate } from '../text/one-line';
import { type Recorded, type RecordedField, recordedField } from '../attempt/recorded';
import { DAMAGED, STORES } from './store-outage';
import { type ModelUsage, usageField } from '../budget/usage';
import { unreadHandedBack } from '../attempt/handed-back';

/**
 * Returns an error as events store it. An error caught in a workflow gives the same result as the same
 * failure read from history, because Temporal's failures support `instanceof` in both cases.
 */
export function failureInfo(error: unknown): FailureInfo {
  const cause = error instanceof ActivityFailure ? error.cause : error;
  if (cause instanceof ApplicationFailure) {
    const { type, message, nonRetryable } = cause;
    const began = cause.cause instanceof ApplicationFailure && cause.cause.type === EARLIER_ATTEMPT;
    return {
      type: type ?? 'Error',
      message,
      ...(nonRetryable ? { final: true } : {}),
      ...(began ? { began } : {}),
      ...shortField(type, cause.details?.[0]),
      ...needsPersonField(type, cause.details?.[0]),
      ...changesField(type, cause.details?.[0]),
      ...usageField(cause.details?.at(-1)),
      ...repeatedField(cause.details?.at(-1)),
      ...readErrorFields(cause.details?.at(-1)),
    };
  }
  if (cause instanceof TimeoutFailure) {
    // The cause is the failure of the previous attempt.
    const began = cause.cause === undefined ? {} : { began: true as const };
    const heard = cause.lastHeartbeatDetails;
    const usage = usageField(isRecord(heard) ? heard['lastCall'] : undefined);
    return { type: 'TimedOut', message: `Timed out: ${cause.timeoutType}`, ...began, ...usage };
  }
  if (cause instanceof CancelledFailure) return { type: 'Cancelled', message: 'Cancelled' };
  if (isCadreError(cause)) {
    const { type, message, retryable, details } = cause;
    const fields = { ...shortField(type, details), ...changesField(type, details) };
    return { type, message, ...(retryable ? {} : { final: true }), ...fields };
  }
  if (cause instanceof Error) return { type: cause.name, message: messageOf(cause) };
  return { type: 'Error', message: textOf(cause) };
}

/** Returns the field `needsPerson` for missing or damaged data, and for a permission that a store has refused. */
function needsPersonField(
  type: string | null | undefined,
  details: unknown,
): Pick<FailureInfo, 'needsPerson'> {
  if (type === ('RecordsMissing' satisfies FailureType)) return { needsPerson: true };
  if (type === ('KnowledgeNotMigrated' satisfies FailureType)) return { needsPerson: true };
  const isOfStore = DAMAGED.includes(type) || Object.hasOwn(STORES, String(type));
  return isOfStore && valueAt(details, ['needsPerson']) === true ? { needsPerson: true } : {};
}

/** Returns the field `changes` of a CodeChanged failure whose calls a person can accept. */
function changesField(type: string | null | undefined, details: unknown): Pick<FailureInfo, 'changes'> {
  const changes = type === ('CodeChanged' satisfies FailureType) ? valueAt(details, ['changes']) : undefined;
  return Array.isArray(changes) ? { changes } : {};
}

/** Returns the field `short` of a BudgetReached failure, or an empty object for other failures. */
function shortField(type: string | null | undefined, details: unknown): Pick<FailureInfo, 'short'> {
  const short = type === 'BudgetReached' ? readShortfall(details) : undefined;
  return short === undefined ? {} : { short };
}

/**
 * Returns the field `repeated` with the decisions about repeated calls, or an empty object if there are none.
 */
function repeatedField(calls: unknown): Pick<FailureInfo, 'repeated'> {
  const repeated = isRecord(calls) ? calls['repeated'] : undefined;
  if (!Array.isArray(repeated) || repeated.length === 0 || !repeated.every(isDecision)) return {};
  return { repeated };
}

/** Reads the fields that {@link withCalls} has added. Failures of earlier releases have none. */
function readErrorFields(last: unknown): ErrorFields {
  const fields = isRecord(last) ? last['errorFields'] : undefined;
  return isRecord(fields) ? pickErrorFields(fields) : {};
}

function isDecision(value: unknown): value is Decision {
  return isRecord(value) && typeof value['type'] === 'string' && typeof value['rationale'] === 'string';
}

/**
 * Returns the error's message, with the message of its cause if that adds information. `fetch failed` alone
 * does not explain a failure.
 */
function messageOf({ message, cause }: Error): string {
  if (!(cause instanceof Error)) return message;
  const { code } = cause as Error & { code?: unknown };
  const reason = cause.message !== '' ? cause.message : typeof code === 'string' ? code : '';
  return reason === '' || message.includes(reason) ? message : `${message}: ${reason}`;
}

function textOf(thrown: unknown): string {
  try {
    return String(thrown);
  } catch {
    return 'The thrown value cannot be converted to text';
  }
}

/** Returns the first of the failure's details, as thrown. */
export function failureDetails(error: unknown): unknown {
  const cause = error instanceof ActivityFailure ? error.cause : error;
  if (!(cause instanceof ApplicationFailure)) return undefined;
  const details = cause.details ?? [];
  const isReturned = cause.type === ('HandedBack' satisfies FailureType);
  return (isReturned ? unreadHandedBack(details) : undefined) ?? details[0];
}

/** Returns the field `usage` for the event of a cancelled step or a withdrawn ballot. */
export function usageOfCancellation(error: unknown): { usage?: readonly ModelUsage[] } {
  const cause = error instanceof ActivityFailure ? error.cause : error;
  return cause instanceof CancelledFailure ? usageField(cause.details[0]) : {};
}

/** Returns the field `recorded` for the event of an attempt that has failed or timed out. */
export function recordedOfFailure(error: unknown): RecordedField {
  const cause = error instanceof ActivityFailure ? error.cause : error;
  if (cause instanceof TimeoutFailure) return recordedField(cause.lastHeartbeatDetails);
  return cause instanceof ApplicationFailure ? recordedField(cause.details?.at(-1)) : {};
}

const MESSAGE_MAXIMUM_LENGTH = 2000;
const STACK_MAXIMUM_LENGTH = 4000;
const DETAILS_MAXIMUM_BYTES = 64 * 1024;
const CAUSES_MAXIMUM = 3;
const REPEATED_MAXIMUM = 20;

/** The model calls of an activity. */
interface CallsMade {
  readonly usage: readonly ModelUsage[];
  /** Decisions about calls that were paid twice, or may have been. */
  readonly decisions: readonly Decision[];
  readonly recorded?: Recorded | undefined;
}

/**
 * Converts an error to the failure that ends an activity or workflow, and limits its size. User code may
 * throw very large errors, and Temporal terminates a workflow with a failure of a megabyte. Cancellations and
 * other failures of Temporal are returned unchanged. `calls`: the calls of an agent's attempt. They are added
 * at the end of the details, with the error's {@link ErrorFields}.
 */
export function toApplicationFailure(error: unknown, calls?: CallsMade, causes = CAUSES_MAXIMUM): unknown {
  if (error instanceof TemporalFailure && !(error instanceof ApplicationFailure)) return error;
  const { type, message } = failureInfo(error);
  const failure = ApplicationFailure.create({
    type: truncate(type, MESSAGE_MAXIMUM_LENGTH),
    message: truncate(message, MESSAGE_MAXIMUM_LENGTH),
    ...(calls === undefined ? optionsOf(error) : withCalls(optionsOf(error), calls, errorFields(error))),
    ...causeOf(error, causes),
  });
  if (error instanceof Error && error.stack !== undefined) {
    // The stack starts with the full message, so remove it.
    const frames = error.stack.slice(error.stack.indexOf('\n    at ') + 1);
    failure.stack = truncate(`${type}: ${failure.message}\n${frames}`, STACK_MAXIMUM_LENGTH);
  }
  return failure;
}

/** Runs `work` and converts errors to ApplicationFailures of limited size. */
export function withApplicationFailure<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw toApplicationFailure(error);
  }
}

function optionsOf(error: unknown): ApplicationFailureOptions {
  if (error instanceof ApplicationFailure) {
    const { nonRetryable, nextRetryDelay, category, details } = error;
    return {
      nonRetryable: nonRetryable ?? false,
      ...(nextRetryDelay ? { nextRetryDelay } : {}),
      ...(category ? { category } : {}),
      ...(details ? { details: bounded(details) } : {}),
    };
  }
  if (!isCadreError(error)) return {};
  const { retryable, details } = error;
  return {
    nonRetryable: !retryable,
    // These failures are expected. The SDK would log any other category as a warning.
    ...(isRefusal(error) || isHandedBack(error) || isQuestionFailure(error)
      ? { category: ApplicationFailureCategory.BENIGN }
      : {}),
    ...(details === undefined ? {} : { details: bounded([details]) }),
  };
}

function withCalls(
  options: ApplicationFailureOptions,
  { usage, decisions, recorded }: CallsMade,
  fields: ErrorFields,
): ApplicationFailureOptions {
  const repeated = decisions.slice(0, REPEATED_MAXIMUM);
  const made = {
    ...(usage.length === 0 ? {} : { usage }),
    ...(repeated.length === 0 ? {} : { repeated }),
    ...(recorded && { recorded }),
    ...(Object.keys(fields).length === 0 ? {} : { errorFields: fields }),
  };
  if (Object.keys(made).length === 0) return options;
  return { ...options, details: [...(options.details ?? [null]), made] };
}

function causeOf(error: unknown, causes: number): ApplicationFailureOptions {
  if (!(error instanceof Error) || error.cause === undefined || causes === 0) return {};
  const cause = toApplicationFailure(error.cause, undefined, causes - 1);
  return cause instanceof Error ? { cause } : {};
}

function bounded(details: unknown[]): unknown[] {
  try {
    const bytes = jsonBytes(details);
    return bytes <= DETAILS_MAXIMUM_BYTES ? details : [{ leftOut: `${bytes} bytes of details` }];
  } catch {
    return [{ leftOut: 'details that are not JSON' }];
  }
}
