/**
 * The parts of a question that depend on its call: the answer `always`, the later writes and the advice. They are stored
 * with the call's terms, so a deployment changes no open question.
 */
import { jsonBytes } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { QuestionTerms } from '../../storage/transcript/entries';
import type { Terms, Verdict } from '../gate/types';
import type { RequestedCall } from '../loop/open-step';
import { type CallRights, isGuardedWrite } from './call-rights';
import type { ToolApprovalRequest } from './tool-approval';
import type { ToolRun } from './tool-run';

/** Half of the limit of a question's `about`. */
const INPUTS_MAXIMUM_BYTES = 512 * 1024;

/** Returns the terms of a new call's question. `rights`: absent for a delegate or a handoff. */
export function makeQuestionTerms(
  tools: ToolRun,
  requested: RequestedCall,
  verdict: Verdict,
  rights?: CallRights,
): QuestionTerms {
  if (verdict.kind !== 'ask') return {};
  const later = tools.listCallsAfter(requested).flatMap(({ call }, index) => {
    const ofLater = tools.rights?.resolveTool(call.toolName);
    return ofLater !== undefined && isGuardedWrite(ofLater) && !call.providerExecuted ? [index] : [];
  });
  const hasAdvice = verdict.terms.cause !== undefined || verdict.terms.repeats === true;
  return omitUndefined({
    scope: verdict.scope,
    later: later.length > 0 ? later : undefined,
    mayBeRead: hasAdvice ? rights?.mayBeRead : undefined,
  });
}

/** Returns the request with the unanswered and the later writes that the terms name. */
export function addRelatedCalls(
  tools: ToolRun,
  requested: RequestedCall | undefined,
  { later, unanswered }: Terms,
  own: ToolApprovalRequest,
): ToolApprovalRequest {
  const request = { ...own, ...omitUndefined({ unanswered }) };
  if (requested === undefined || later === undefined) return request;
  const writes = tools.listCallsAfter(requested).filter((_call, index) => later.includes(index));
  let room = INPUTS_MAXIMUM_BYTES - jsonBytes(request);
  const laterWrites = writes.map(({ call: { toolName: tool }, sent: input }) => {
    const bytes = jsonBytes(input);
    if (bytes > room) return { tool };
    room -= bytes;
    return { tool, input };
  });
  return { ...request, laterWrites };
}
