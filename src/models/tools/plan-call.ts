/** Decides how a tool call runs. A call that an earlier attempt has begun keeps its names and its input, and asks as it did then. */
import { canonicalJson } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { StoredFolder } from '../../core/values/stored-folder';
import type { BegunTool, ToolNames } from '../../storage/transcript/entries';
import type { ToolSlot } from '../loop/open-step';
import type { ToolApproval, ToolApprovalRequest } from './tool-approval';
import { keepTypes, splitName } from './tool-names';
import type { ToolRun } from './tool-run';
import type { Ran, ToolCall, ToolRights } from './tool-types';
import { isRestrictedWrite } from './trust';
import { findReplacedCaller, findReplacedResult, makeToolKey } from './replaced-writes';

export interface PlannedCall {
  readonly call: ToolCall;
  /** The call as a person sees it, with the input that the tool gets. */
  readonly request: ToolApprovalRequest;
  /** The input as the model sent it. */
  readonly sent: unknown;
  /** The place in the transcript, if the conversation has one. */
  readonly slot: ToolSlot | undefined;
  /** Position among all tool calls of the conversation, from 1. */
  readonly position: number;
  /** The facts that are stored when the call begins. */
  readonly use: BegunTool;
  /** A person must approve the call if one of them applies. */
  readonly rules: readonly ToolApproval[];
  /** The record of the same call by a replaced agent. The tool then does not run. */
  readonly reused: Ran | undefined;
  readonly isAfterUntrusted: boolean;
  /** The version of the workspace before the call. */
  readonly workspace: StoredFolder | undefined;
}

/** `refusedAfter`: the origin of the untrusted text after which the tool must not run. Throws if the call exceeds its `max`. */
export function planCall(tools: ToolRun, call: ToolCall): PlannedCall | { readonly refusedAfter: string } {
  const { toolCallId, name } = call;
  const { trust } = tools;
  const position = trust.countCall();
  const slot = tools.takeSlot(toolCallId, name);
  const begun = slot?.begun;
  const input =
    begun === undefined ? call.input : keepTypes('input' in begun ? begun.input : slot?.sent, call.input);
  const { rules, terms, isRestricted } = planApproval(call, input, slot, tools);
  const { known } = trust.state;
  const canAsk = terms.hasApproval === true || terms.cause !== undefined;
  if (isRestricted && !canAsk && known !== undefined && !slot?.hasBegun) return { refusedAfter: known };

  const sent = tools.sentInputs.get(toolCallId) ?? input;
  const { id, asker, first } = begun ?? tools.namer.next(tools.agent, name, input, sent, position);
  const [, number] = splitName(id);
  const reused = findReplacedResult(tools, call, input, number - 1);
  const runsAgain = reused === undefined && findReplacedCaller(tools, call) !== undefined;
  tools.admit(name, slot, () => (runsAgain ? undefined : makeToolKey(name, input, number - 1)));
  if (slot !== undefined) slot.names = { id, asker, first };
  return {
    call,
    request: { tool: name, toolCallId, input },
    sent,
    slot,
    position,
    use: { ...terms, id, asker, first },
    // A reused call does not run, so it needs no approval.
    rules: reused === undefined ? rules : [],
    reused,
    isAfterUntrusted: trust.hasReadUntrusted,
    workspace: tools.workspace?.version,
  };
}

/** Returns the tool's own rules of approval. `approval`: `needsApproval` of an AI SDK tool. */
export function listOwnRules(rights: ToolRights, approval: ToolApproval = false): ToolApproval[] {
  return [rights.approval ?? false, approval].filter((rule) => rule !== false);
}

interface PlannedApproval {
  readonly terms: Omit<BegunTool, keyof ToolNames>;
  readonly rules: readonly ToolApproval[];
  /** True if the tool may write, and the model has read untrusted text. */
  readonly isRestricted: boolean;
}

function classifyRules(rules: readonly ToolApproval[]): 'always' | 'byRule' | undefined {
  if (rules.length === 0) return undefined;
  return rules.includes(true) ? 'always' : 'byRule';
}

function planApproval(
  call: ToolCall,
  input: unknown,
  slot: ToolSlot | undefined,
  tools: ToolRun,
): PlannedApproval {
  const { name, rights, approval } = call;
  const { trust, usedBeforeFork } = tools;
  const { effect = 'write', trusted = false } = rights;
  const own = listOwnRules(rights, approval);
  const isRestricted = isRestrictedWrite(rights) && trust.hasReadUntrusted;
  const wasUsed = usedBeforeFork.includes(name) || findReplacedCaller(tools, call) !== undefined;
  const mayRepeat = effect === 'write' && wasUsed;
  const hasOwnRules = own.length > 0;
  const mustAsk = isRestricted || mayRepeat;
  const today = mustAsk ? [true] : own;
  if (slot?.begun?.asks !== undefined) {
    // An earlier attempt has begun this call, so its recorded terms apply.
    if (slot.begun.asks === 'always') return { terms: slot.begun, rules: [true], isRestricted };
    // The function's first result is recorded. Without a record, a person decides.
    const rules = hasOwnRules ? today : [() => true];
    return { terms: slot.begun, rules, isRestricted };
  }
  const flag = (value: boolean): true | undefined => value || undefined;
  const isInputAsSent = slot === undefined || canonicalJson(input) === canonicalJson(slot.sent);
  const needsCause = isRestricted && !own.includes(true);
  const terms = omitUndefined({
    input: isInputAsSent ? undefined : input,
    asks: classifyRules(today),
    hasApproval: flag(hasOwnRules),
    cause: needsCause ? tools.findCause() : undefined,
    mayRepeat: flag(mayRepeat),
    exclusive: flag(effect === 'write' || hasOwnRules),
    trusted: flag(trusted),
  });
  return { terms, rules: today, isRestricted };
}
