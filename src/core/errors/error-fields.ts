/** The fields of an error from user code that travel with its failure: `code`, `status`, `details` and `cause`. */
import { type ErrorFields, isFailureType } from './failures';
import { isRecord, jsonBytes, valueAt } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import { truncate } from '../text/one-line';
import { listAggregatedErrors } from './aggregate-error';
import { findHttpStatus } from './lost-reply';

/** A task's state holds the fields of each failed step, so they are small. */
const NAME_LENGTH = 100;
const MESSAGE_LENGTH = 500;
const DETAILS_BYTES = 4096;
const CAUSES_MAXIMUM = 3;
const SHORT_BYTES = 300;

/** Returns the fields of a thrown value. Cadre's errors have none, except those of a call that was not caught. */
export function errorFields(error: unknown, causes = CAUSES_MAXIMUM): ErrorFields {
  if (!isRecord(error)) return {};
  try {
    const { code, details, cause = listAggregatedErrors(error)[0] } = error;
    if (isFailureType(error['type'])) {
      const failure = valueAt(details, ['failed', 'failure']);
      return isRecord(failure) ? pickErrorFields(failure) : {};
    }
    return omitUndefined({
      code: typeof code === 'string' ? truncate(code, NAME_LENGTH) : finite(code),
      status: findHttpStatus(error),
      details: isEmpty(details) ? undefined : copyDetails(details),
      cause: cause === undefined || cause === null || causes === 0 ? undefined : describeCause(cause, causes),
    });
  } catch {
    // A getter has thrown.
    return {};
  }
}

/** Returns only the {@link ErrorFields} of a failure. */
export function pickErrorFields({ code, status, details, cause }: ErrorFields): ErrorFields {
  return omitUndefined({ code, status, details, cause });
}

/** Returns a failure without its {@link ErrorFields}. */
export function omitErrorFields<Failure extends ErrorFields>(
  failure: Failure,
): Omit<Failure, keyof ErrorFields> {
  const { code: _code, status: _status, details: _details, cause: _cause, ...rest } = failure;
  return rest;
}

/** Leaves out the cause, and then the details, if the fields are too large for one of many failures. */
export function shortErrorFields(failure: ErrorFields): ErrorFields {
  const all = pickErrorFields(failure);
  if (jsonBytes(all) <= SHORT_BYTES) return all;
  const { cause: _cause, ...rest } = all;
  return jsonBytes(rest) <= SHORT_BYTES || rest.details === undefined
    ? rest
    : { ...rest, details: { leftOut: `${jsonBytes(rest.details)} bytes of details` } };
}

/** Temporal's failures have an empty list if they have no details. */
function isEmpty(details: unknown): boolean {
  return details === undefined || details === null || (Array.isArray(details) && details.length === 0);
}

function finite(code: unknown): number | undefined {
  return typeof code === 'number' && Number.isFinite(code) ? code : undefined;
}

function describeCause(cause: unknown, causes: number): ErrorFields['cause'] {
  const { type, name, message } = isRecord(cause) ? cause : { type: '', name: '', message: cause };
  const [shown = 'Error'] = [type, name].filter(
    (one): one is string => typeof one === 'string' && one !== '',
  );
  return {
    type: truncate(shown, NAME_LENGTH),
    message: typeof message === 'string' ? truncate(message, MESSAGE_LENGTH) : '',
    ...errorFields(cause, causes - 1),
  };
}

function copyDetails(details: unknown): unknown {
  try {
    const bytes = jsonBytes(details);
    return bytes <= DETAILS_BYTES
      ? JSON.parse(JSON.stringify(details))
      : { leftOut: `${bytes} bytes of details` };
  } catch {
    return { leftOut: 'details that are not JSON' };
  }
}
