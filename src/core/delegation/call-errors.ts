/** The error with which a failed call reaches its caller. */
import { CadreError, type FailureInfo, type FailureType } from '../errors/failures';
import type { TaskState } from '../event-log/state';
import { PERSON } from '../naming/names';
import type { Step } from '../task/plan';
import { callStep } from './call-tree';
import type { CallRecord } from './types';

const TIMEOUTS: readonly FailureType[] = ['QuestionExpired', 'MessageTimedOut'];

const FAILED_STEP = String.raw`Step "[^"]+" \([^)]*\) failed: `;
/** Matches the callers in a long or already shortened message. After many handoffs, they would push its cause out. */
const OUTER_CALLERS = new RegExp(
  String.raw`^(?:(?:${FAILED_STEP}){6,}|${FAILED_STEP}\.\.\. )(?=${FAILED_STEP})`,
);

/** Returns the message of a failed call as its caller quotes it. */
export function shortenCallers(message: string): string {
  return message.replace(OUTER_CALLERS, '... ');
}

/** Returns the error that the caller of a failed call gets. */
export function callError(
  { id, agent, wait }: Pick<CallRecord, 'id' | 'agent' | 'wait'>,
  failure: FailureInfo,
): CadreError {
  const timeout = wait || agent === PERSON ? TIMEOUTS.find((type) => type === failure.type) : undefined;
  const cause = shortenCallers(failure.message);
  return new CadreError(timeout ?? 'StepFailed', `Step "${id}" (${agent}) failed: ${cause}`, {
    details: { failed: { step: id, agent, failure } },
  });
}

/** Returns the call whose {@link callError} the caller did not catch. Undefined for any other failure. */
export function uncaughtCall(
  state: TaskState,
  caller: Pick<Step, 'id'>,
  { message }: FailureInfo,
): Step | undefined {
  const step = callStep(state, /^Step "([^"]+)" \(/.exec(message)?.[1] ?? '');
  return step?.call?.by === caller.id ? step : undefined;
}
