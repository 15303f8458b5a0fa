/** Names a tool call, and passes it through the gate. A call that an earlier attempt has begun keeps its names and its input. */
import { canonicalJson } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { StoredFolder } from '../../core/values/stored-folder';
import type { BegunTool } from '../../storage/transcript/entries';
import type { Lane } from '../gate/answer-order';
import { type AnnouncedCall, mayAsk, passGate, refuseCall } from '../gate/pass-gate';
import { describeReuse } from '../gate/reuse-result';
import type { Terms } from '../gate/types';
import { makeOutcomeUnknown } from '../gate/unknown-outcome-rule';
import { findKeptKey } from '../gate/write-rules';
import { countsAsWrite, identifyStepCall, identifyTool, identifyToolCall } from '../gate/writes';
import type { RequestedCall } from '../loop/open-step';
import type { CallRights } from './call-rights';
import { reachesAnyHost, sendsNewAddress } from './known-addresses';
import { makeQuestionTerms } from './question-terms';
import { findReplacedCaller, findReplacedResult, makeToolKey } from './replaced-writes';
import type { ToolApproval, ToolApprovalRequest } from './tool-approval';
import { keepTypes, splitName } from './tool-names';
import type { AdmittedCall, ToolRun } from './tool-run';
import type { ToolRecord, RecordedOutput, ToolCall, ToolRights } from './tool-types';

export interface PlannedCall {
  /** The call, whose `rights` are the granted ones of {@link rights}. */
  readonly call: ToolCall;
  readonly rights: CallRights;
  /** The call as a person sees it, with the input that the tool gets. */
  readonly request: ToolApprovalRequest;
  /** The input as the model sent it. */
  readonly sent: unknown;
  /** The call's entry in the transcript, if the conversation has one. */
  readonly requested: RequestedCall | undefined;
  /** Position among all tool calls of the conversation, from 1. */
  readonly position: number;
  /** The names and terms that are stored when the call begins. */
  readonly use: BegunTool;
  /** A person must approve the call if one of them applies. */
  readonly rules: readonly ToolApproval[];
  /** The record with an earlier result. The tool then does not run. */
  readonly reused: ToolRecord | undefined;
  readonly isAfterUntrusted: boolean;
  /** The version of the workspace before the call. */
  readonly workspace: StoredFolder | undefined;
}

type AnnouncedTool = Pick<ToolCall, 'name' | 'rights' | 'approval'>;

/** Throws the error for the model if the gate refuses the call. `interrupted`: the terms of a try without a result. */
export function planCall(
  tools: ToolRun,
  given: ToolCall,
  admitted: AdmittedCall,
  interrupted: BegunTool | undefined,
): PlannedCall {
  const {
    requested,
    admission: { waited },
  } = admitted;
  const call = { ...given, rights: admitted.rights.granted };
  const { toolCallId, name, rights } = call;
  const position = tools.trust.countCall();
  const begun = requested?.begun;
  const input =
    begun === undefined
      ? call.input
      : keepTypes('input' in begun ? begun.input : requested?.sent, call.input);
  const own = listOwnRules(rights, call.approval);
  const nextId = begun?.id ?? tools.namer.peekId(name, input);
  const equalBefore = splitName(nextId)[1] - 1;
  const identity = call.step
    ? identifyStepCall(call.step.name, input)
    : identifyToolCall(tools.agent, nextId);
  const callee = call.step?.name ?? identifyTool(tools.agent, name);
  const compared = { name, input: call.input, identity, callee, rights: admitted.rights };
  const history = waited && tools.history?.read(compared, waited);
  const replacedResult = findReplacedResult(tools, call, input, equalBefore);
  const replaced = findReplacedCaller(tools, call) && { hasResult: replacedResult !== undefined };
  const { resolutions } = tools.context;
  const verdict = passGate(tools, {
    ...announceCall(tools, call),
    requested,
    hasBegun: requested?.hasBegun === true,
    // A try that has stored no such number runs again.
    isInterrupted: interrupted?.resolutions !== undefined && interrupted.resolutions >= resolutions,
    stored: begun,
    hasNewAddress: sendsNewAddress(tools, rights, input),
    history,
    replaced: replaced || undefined,
    reusedKey: replaced && !replaced.hasResult ? undefined : makeToolKey(name, input, equalBefore),
  });
  if (verdict.kind === 'refuse') throw refuseCall(tools, call, verdict);
  if (verdict.kind === 'park') {
    const failure = makeOutcomeUnknown(name, toolCallId);
    tools.end(failure);
    throw failure;
  }

  const sent = tools.sentInputs.get(toolCallId) ?? input;
  const { id, asker, first } = begun ?? tools.namer.next(tools.agent, name, input, sent, position);
  if (requested !== undefined) requested.names = { id, asker, first };
  const isRepeat = verdict.kind === 'reuse' && verdict.reason === 'repeat';
  const terms = begun?.asks === undefined ? describeUse(call, input, requested, verdict.terms) : begun;
  // Only a call that stores its terms now gets these. The question of any other call may be open.
  const question =
    requested?.hasBegun === false ? makeQuestionTerms(tools, requested, verdict, admitted.rights) : {};
  const ordering = omitUndefined({
    decided: admitted.rights.decided,
    reuses: isRepeat || undefined,
    resolutions:
      rights.hasNoKey && countsAsWrite(rights) && verdict.kind !== 'reuse' ? resolutions : undefined,
    isAlone: chooseLane(tools, call, admitted) === 'alone' || undefined,
    key: requested?.hasBegun ? begun?.key : history && findKeptKey(name, history, call.step !== undefined),
  });
  const reused = isRepeat ? makeRepeatRecord(name, tools.history?.findResult(compared)) : replacedResult;
  return {
    call,
    rights: admitted.rights,
    request: { tool: name, toolCallId, input },
    sent,
    requested,
    position,
    use: { ...terms, ...question, ...ordering, id, asker, first },
    rules: verdict.kind === 'ask' ? chooseRules(verdict.terms, own) : [],
    reused: verdict.kind === 'reuse' ? reused : undefined,
    isAfterUntrusted: tools.trust.hasReadUntrusted,
    workspace: tools.workspace?.version,
  };
}

/** Returns true if the gate would ask about some call of a tool. */
export function mayToolAsk(tools: ToolRun, tool: AnnouncedTool): boolean {
  return mayAsk(tools, {
    ...announceCall(tools, tool),
    hasNewAddress: reachesAnyHost(tool.rights),
    replaced: findReplacedCaller(tools, tool) === undefined ? undefined : { hasResult: false },
  });
}

function announceCall(tools: ToolRun, { name, rights, approval }: AnnouncedTool): AnnouncedCall {
  return {
    kind: 'tool',
    name,
    rights,
    approval: classifyRules(listOwnRules(rights, approval)),
    wasUsedBeforeFork: tools.fork?.wasUsed(name),
    isOriginalOpen: tools.fork?.mayBeUsedLater(name),
  };
}

/** A call that an earlier attempt has begun keeps its lane. */
export function chooseLane(
  { history }: ToolRun,
  { browser }: ToolCall,
  { requested, rights }: Omit<AdmittedCall, 'admission'>,
): Lane {
  const isAlone = requested?.hasBegun ? requested.begun?.isAlone : history?.runsAlone(rights);
  if (isAlone) return 'alone';
  return browser ? 'browser' : 'server';
}

function makeRepeatRecord(name: string, first: RecordedOutput | undefined): ToolRecord {
  const { note, decision } = describeReuse(name, first !== undefined);
  const result = first ?? { output: null, modelOutput: { type: 'text', value: '' } };
  return { ...result, reused: true, note, decisions: [decision] };
}

/** Returns the tool's own rules of approval. `approval`: `needsApproval` of an AI SDK tool. */
export function listOwnRules(rights: ToolRights, approval: ToolApproval = false): ToolApproval[] {
  return [rights.approval ?? false, approval].filter((rule) => rule !== false);
}

export function classifyRules(rules: readonly ToolApproval[]): Terms['asks'] {
  if (rules.length === 0) return undefined;
  return rules.includes(true) ? 'always' : 'byRule';
}

function chooseRules({ asks }: Terms, own: readonly ToolApproval[]): readonly ToolApproval[] {
  if (asks === 'always') return [true];
  // A deployment may have removed the function. Its first result is recorded, and without a record a person decides.
  return own.length > 0 ? own : [() => true];
}

/** Returns the gate's terms, with the other facts that a later attempt needs. */
function describeUse(
  { rights }: ToolCall,
  input: unknown,
  requested: RequestedCall | undefined,
  { asks, hasApproval, cause, ...terms }: Terms,
): Terms & Pick<BegunTool, 'input'> {
  const isInputAsSent = requested === undefined || canonicalJson(input) === canonicalJson(requested.sent);
  const isExclusive = rights.effect !== 'read' || hasApproval;
  return omitUndefined({
    input: isInputAsSent ? undefined : input,
    asks,
    hasApproval,
    cause,
    ...terms,
    exclusive: isExclusive,
    isRead: (isExclusive && !countsAsWrite(rights)) || undefined,
    trusted: rights.trusted || undefined,
  });
}
