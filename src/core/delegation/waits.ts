/** Events of timers and messages for which a task's function waits. */
import type { FailureType } from '../errors/failures';
import { isRecord, jsonBytes } from '../values/json';
import { isArtifactReference } from '../values/stored';
import type { TaskEvent } from '../event-log/event';
import { type TaskState, stepState } from '../event-log/state';
import { callStep } from './call-tree';
import type { TaskMessage } from './types';

export const MESSAGES_MAXIMUM = 1000;
/** Larger data travels as an artifact. */
export const MESSAGE_INLINE_BYTES = 200;
/** Valid names and ids of messages. */
export const MESSAGE_NAME = /^[A-Za-z0-9][\w.:-]{0,62}$/;
export const MESSAGE_ID = /^[ -~]{1,100}$/;

/** Returns the event of a signal with a message. A signal cannot be refused, so the log says why it is ignored. */
export function messageEvent({ mailbox }: TaskState, candidate: unknown): TaskEvent {
  if (!isMessage(candidate)) return { type: 'messageIgnored', id: '', name: '', why: 'invalid' };
  const { id, name, data, sentAt } = candidate;
  const { ids = [] } = mailbox ?? {};
  if (ids.includes(id)) return { type: 'messageIgnored', id, name, why: 'repeated' };
  if (ids.length >= MESSAGES_MAXIMUM) return { type: 'messageIgnored', id, name, why: 'tooMany' };
  return { type: 'messageArrived', id, name, data, sentAt };
}

function isMessage(candidate: unknown): candidate is TaskMessage {
  const { id, name, data, sentAt } = isRecord(candidate) ? candidate : {};
  const isInline = isRecord(data) && 'value' in data && jsonBytes(data['value']) <= MESSAGE_INLINE_BYTES;
  return (
    typeof id === 'string' &&
    MESSAGE_ID.test(id) &&
    typeof name === 'string' &&
    MESSAGE_NAME.test(name) &&
    typeof sentAt === 'number' &&
    (isInline || isArtifactReference(data))
  );
}

/** Returns true if the wait `step` has not ended. */
export function isWaiting(state: TaskState, step: string): boolean {
  const { kind } = stepState(state, step);
  return kind === 'suspended' || kind === 'waiting';
}

/** Returns the events at the end of the time of the wait `step`. */
export function waitOverEvents(state: TaskState, step: string): TaskEvent[] {
  const wait = callStep(state, step)?.wait;
  if (wait === undefined || !isWaiting(state, step)) return [];
  if (wait.message === undefined) return [{ type: 'stepCompleted', step, output: { value: null } }];
  const message = `No message "${wait.message}" arrived in time`;
  return [{ type: 'stepFailed', step, failure: { type: 'MessageTimedOut' satisfies FailureType, message } }];
}

/** Returns the summary of the timer that ends a wait. */
export function waitTimer(step: string): string {
  return `end of ${step}`;
}

/** Returns the summary of the timer after which a parked caller tries its code again. */
export function recheckTimer(step: string): string {
  return `recheck of ${step}`;
}

/** Returns the events of a {@link waitTimer} or {@link recheckTimer}. Empty for other timers. */
export function callTimerEvents(state: TaskState, summary: string): TaskEvent[] {
  const [, kind, step] = /^(end|recheck) of (.+)$/.exec(summary) ?? [];
  if (step === undefined) return [];
  if (kind === 'end') return waitOverEvents(state, step);
  return stepState(state, step).kind === 'parked' ? [{ type: 'stepRechecked', step }] : [];
}
