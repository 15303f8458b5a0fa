/** Reads an AggregateError, such as that of `Promise.any`. Its own message names no cause. */
import { truncate } from '../text/one-line';
import { isRecord } from '../values/json';

const SHOWN_MAXIMUM = 5;
const MESSAGE_LENGTH = 300;

/** Returns the errors of an AggregateError, or an empty list for any other value. */
export function listAggregatedErrors(error: unknown): readonly unknown[] {
  const errors = isRecord(error) && error['name'] === 'AggregateError' ? error['errors'] : undefined;
  return Array.isArray(errors) ? errors : [];
}

/** Returns `message`, followed by the first of the `causes` that it does not contain yet. */
export function appendCauses(message: string, causes: readonly string[]): string {
  const missing = [...new Set(causes)].filter((cause) => !message.includes(cause));
  const shown = missing.slice(0, SHOWN_MAXIMUM).map((cause) => truncate(cause, MESSAGE_LENGTH));
  if (missing.length > SHOWN_MAXIMUM) shown.push(`and ${missing.length - SHOWN_MAXIMUM} more`);
  return [message, shown.join('; ')].filter((part) => part !== '').join(': ');
}
