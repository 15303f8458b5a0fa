/** Connects the pure gate to a conversation: collects the facts that all calls have, and counts or logs the verdict. */
import type { CallOutcome } from '../../core/delegation/call-outcome';
import { wording } from '../../util/wording';
import type { NotedCall } from '../loop/call-log';
import type { RequestedCall } from '../loop/open-step';
import type { IncompleteCall } from '../rules/call-counter';
import { endCall } from '../tools/end-call';
import type { ToolRun } from '../tools/tool-run';
import { decideCall, hasQuestion } from './gate';
import type { GateFacts, Refusal, Untrusted, Verdict } from './types';

export interface GatedCall extends Omit<GateFacts, 'untrusted' | 'allowed' | 'count'> {
  readonly requested: RequestedCall | undefined;
  /** The key of the replaced agent's call whose result this one would get. */
  readonly reusedKey?: string | undefined;
}

/** The facts about a call that are known before its input. */
export type AnnouncedCall = Omit<GateFacts, 'untrusted' | 'allowed' | 'count' | 'history' | 'hasBegun'>;

const REFUSED = { kind: 'refused', effect: 'none' } as const;

const OUTCOMES: Record<Refusal['reason'], CallOutcome> = {
  trust: REFUSED,
  address: REFUSED,
  calls: REFUSED,
  size: REFUSED,
  depth: REFUSED,
  doubt: REFUSED,
  no: { kind: 'denied', effect: 'none' },
  earlierNo: { kind: 'skipped', after: 'no' },
  earlierFailure: { kind: 'skipped', after: 'failure' },
};

/** Throws the failure of the step if an earlier call has put a `min` out of reach. */
export function passGate(tools: ToolRun, { requested, reusedKey, ...call }: GatedCall): Verdict {
  // The option `calls` counts only the writes of a tool with an `effect` function.
  const isDecidedRead =
    call.kind === 'tool' && call.rights.effect === 'read' && tools.findRights(call.name).effect === 'write';
  const counter = isDecidedRead && call.rights.decideCall ? undefined : tools.counter;
  const isHandoff = call.kind === 'handoff';
  if (!isHandoff) tools.throwIfOutOfReach();
  const verdict = decideCall({
    ...call,
    untrusted: readUntrusted(tools),
    cannotAsk: !tools.trust.asksBeforeWrites,
    allowed: tools.trust.state.allowed,
    count: counter?.findRoom(call.name, requested, reusedKey, isHandoff),
  });
  // A call at a limit of the task is counted, because it may put a `min` out of reach.
  const isCounted = verdict.kind !== 'refuse' || verdict.reason === call.limit;
  if (isCounted && !isHandoff) counter?.admit(call.name, requested, reusedKey);
  return verdict;
}

/** Returns true if a rule asks about the call whatever its input is, and whichever calls have ended before it. */
export function mustAsk(tools: ToolRun, call: AnnouncedCall): boolean {
  return hasQuestion(toFacts(tools, call));
}

/** Returns true if some input would make a rule ask. The caller supplies the worst value of each fact that depends on the input. */
export function mayAsk(tools: ToolRun, call: AnnouncedCall): boolean {
  const facts = toFacts(tools, call);
  if (hasQuestion(facts)) return true;
  const histories = tools.history?.listWorstCases(call.name) ?? [];
  return histories.some((history) => hasQuestion({ ...facts, history }));
}

function toFacts(tools: ToolRun, call: AnnouncedCall): GateFacts {
  return { ...call, hasBegun: false, untrusted: readUntrusted(tools), allowed: tools.trust.state.allowed };
}

function readUntrusted(tools: ToolRun): Untrusted | undefined {
  const { trust } = tools;
  if (!trust.hasReadUntrusted) return undefined;
  return { cause: tools.findCause(), origin: trust.state.known, delegateCause: trust.delegateCause };
}

/** Ends a call that does not run. Returns the error for the model. `incomplete`: see {@link endCall}. */
export function refuseCall(
  tools: ToolRun,
  call: NotedCall,
  refusal: Refusal,
  incomplete?: IncompleteCall,
): Error {
  endCall(tools, call, { outcome: OUTCOMES[refusal.reason] }, incomplete);
  return reportRefusal(tools, refusal);
}

/** Adds a refusal to the task's log. Returns the error for the model. */
export function reportRefusal(tools: ToolRun, { reason, rationale, message }: Refusal): Error {
  tools.isTaskFull ||= reason === 'size';
  tools.context.decide({ type: 'toolRefused', rationale });
  return new Error(wording(message, { refusedBy: reason }));
}
