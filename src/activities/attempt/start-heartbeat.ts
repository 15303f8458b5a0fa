import { DEFAULT_HEARTBEAT_TIMEOUT } from '../../core/attempt/policy';
import { isTurn } from '../../core/thread/turn-of-task';
import type { AttemptStart } from './attempt-options';
import { type CallReporting, Heartbeat, readDetails } from './heartbeat';
import type { AttemptScope } from './scope';

/** Starts the heartbeats of the attempt `number`, with the details that earlier attempts have left. */
export function startHeartbeat(scope: AttemptScope, start: AttemptStart, number: number): Heartbeat {
  const { handedBack } = start;
  const begun = start.attemptsAllowed !== undefined && number > 1 ? number : undefined;
  const last = scope.lastHeartbeat ?? handedBack;
  // An agent that calls Temporal's `heartbeat` itself replaces the details.
  const recorded = readDetails(last).recorded ?? handedBack?.recorded ?? start.recorded;
  const details = recorded ? { ...readDetails(last), recorded } : last;
  return new Heartbeat(scope, details, begun, chooseReporting(scope, start, number));
}

function chooseReporting(
  { heartbeatTimeout = 0, task }: AttemptScope,
  start: AttemptStart,
  number: number,
): CallReporting {
  const isModelAgent = start.perCall !== undefined;
  if (!isModelAgent || heartbeatTimeout < DEFAULT_HEARTBEAT_TIMEOUT) return 'atOnce';
  // If the last attempt times out, the task reads its usage from the last heartbeat.
  if (number === start.attemptsAllowed) return 'beforeNextCall';
  // Heartbeats also deliver cancellations, and the user of a chat waits for those.
  return isTurn(task) ? 'beforeNextCall' : 'regularly';
}
