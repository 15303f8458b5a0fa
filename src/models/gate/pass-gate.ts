/** Connects the pure gate to a conversation: collects the facts that all calls have, and counts or logs the verdict. */
import { omitUndefined } from '../../core/values/omit-undefined';
import { wording } from '../../util/wording';
import type { NotedCall } from '../loop/call-log';
import type { RequestedCall } from '../loop/open-step';
import type { ToolRun } from '../tools/tool-run';
import { decideCall } from './gate';
import type { GateFacts, Refusal, Verdict } from './types';

export interface GatedCall extends Omit<GateFacts, 'untrusted' | 'count'> {
  readonly requested: RequestedCall | undefined;
  /** The key of the replaced agent's call whose result this one would get. */
  readonly reusedKey?: string | undefined;
}

/** Throws the failure of the step if an earlier call has put a `min` out of reach. */
export function passGate(tools: ToolRun, { requested, reusedKey, ...call }: GatedCall): Verdict {
  const { trust, counter } = tools;
  const isHandoff = call.kind === 'handoff';
  if (!isHandoff) tools.throwIfOutOfReach();
  const verdict = decideCall({
    ...call,
    untrusted: trust.hasReadUntrusted
      ? { cause: tools.findCause(), origin: trust.state.known, delegateCause: trust.delegateCause }
      : undefined,
    count: counter?.findRoom(call.name, requested, reusedKey, isHandoff),
  });
  // A call at a limit of the task is counted, because it may put a `min` out of reach.
  const isCounted = verdict.kind !== 'refuse' || verdict.reason === call.limit;
  if (isCounted && !isHandoff) counter?.admit(call.name, requested, reusedKey);
  return verdict;
}

/** Logs that a call does not run. Returns the error for the model. */
export function refuseCall(tools: ToolRun, call: NotedCall, { reason, rationale, message }: Refusal): Error {
  const isDenied = reason === 'no' || reason === 'earlierNo' || undefined;
  const isSkipped = reason === 'earlierNo' || reason === 'earlierFailure' || undefined;
  tools.log.note(call, { outcome: 'refused', ...omitUndefined({ isDenied, isSkipped }) });
  tools.isTaskFull ||= reason === 'size';
  tools.context.decide({ type: 'toolRefused', rationale });
  return new Error(wording(message, { refusedBy: reason }));
}
