/**
 * The source of an error is the place in the user's code that threw it, such as `agents.ts:12`.
 *
 * 1. It travels as the first frame of the failure's stack trace, so encryption hides it with the message.
 * 2. Events have it next to their failure. It never enters a task's state, so no prompt or key depends on it.
 */
import type { FailureInfo } from '../errors/failures';
import type { TaskEvent } from '../event-log/event';
import type { SourceField } from './source-field';

export type { SourceField };

const FRAME = '\n    at ';
const SOURCE_FRAME = /^\n {4}at <source> \((.+:\d+)\)(?:\n|$)/;

/** Returns `stack` with `source` as its first frame. */
export function stackWithSource(stack: string, source: string): string {
  const found = stack.indexOf(FRAME);
  const at = found < 0 ? stack.length : found;
  return `${stack.slice(0, at)}${FRAME}<source> (${source})${stack.slice(at)}`;
}

/** Reads the source that {@link stackWithSource} has added. */
export function sourceInStack(stack: string | null | undefined): SourceField {
  const source = SOURCE_FRAME.exec(stack?.slice(stack.indexOf(FRAME)) ?? '')?.[1];
  return source === undefined ? {} : { source };
}

/** Reads the source of a failure that an attempt has thrown. */
export function sourceOfFailure(error: unknown): SourceField {
  return error instanceof Error ? sourceInStack(error.stack) : {};
}

/** Returns `event` with the source, if the event has a failure. */
export function withSource(event: TaskEvent, { source }: SourceField): TaskEvent {
  return source !== undefined && 'failure' in event ? Object.assign({ source }, event) : event;
}

/** Returns the source of the latest failure of `step`. With `failure`, only failures with its message count. */
export function lastSource(
  events: readonly TaskEvent[],
  step: string,
  failure?: FailureInfo,
): string | undefined {
  return events
    .filter(isStepFailure)
    .findLast((event) => event.step === step && event.failure.message === (failure ?? event.failure).message)
    ?.source;
}

export function isStepFailure(event: TaskEvent): event is TaskEvent & { type: 'stepFailed' | 'stepParked' } {
  return event.type === 'stepFailed' || event.type === 'stepParked';
}
