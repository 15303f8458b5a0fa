/** Asks a person before a delegate or a task, unless the `approval` of its entry covers the reason. The question is that of a tool. */
import { addDoubtNote } from '../gate/doubt-notes';
import { addPartialWorkNote } from '../gate/partial-work-rule';
import type { Terms, Verdict } from '../gate/types';
import type { RequestedCall } from '../loop/open-step';
import { keepAllowance, restoreAllowance } from '../tools/allowances';
import { endCall } from '../tools/end-call';
import { addRelatedCalls, makeQuestionTerms } from '../tools/question-terms';
import { addAlwaysNote, addRepeatNote, approveAfterUntrusted, approveCall } from '../tools/tool-approval';
import type { ToolRun } from '../tools/tool-run';
import type { Call } from '../../activities/calls/call';
import type { Ask } from '../../activities/questions/ask';
import { classifyRefusal } from '../../core/delegation/classify-call';
import type { Decision } from '../../core/event-log/decision';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ModelCall } from './model-call';

/** Throws the error for the model if the call asks a person, who refuses it. The terms of an earlier attempt replace the verdict's. */
export async function approveDelegate(run: ToolRun, call: ModelCall, verdict: Verdict): Promise<void> {
  const { requested, admission } = call;
  if (requested === undefined || (verdict.kind !== 'ask' && !requested.hasApproval)) return;
  await admission.isolate();
  const { toolName: tool, toolCallId } = requested.call;
  const proposed = { ...verdict.terms, ...makeQuestionTerms(run, requested, verdict) };
  const terms = await recordTerms(run, requested, proposed);
  const { cause, repeats, followsPartialWork, scope } = terms;
  const number = run.countCallsUpTo(requested);
  const named: Ask = (question) =>
    run.context.ask({ ...question, name: `${tool}-${number}.${question.name}` });
  const noted = followsPartialWork ? addPartialWorkNote(named) : addAlwaysNote(named, terms);
  const explained = addDoubtNote(noted, terms);
  const decisions: Decision[] = [];
  const asking = {
    ask: repeats ? addRepeatNote(explained) : explained,
    decide: (one: Decision) => void decisions.push(one),
    ...omitUndefined({ scope }),
  };
  const request = addRelatedCalls(run, requested, terms, { tool, toolCallId, input: requested.sent });
  const refusal = await (cause === undefined
    ? approveCall(asking, request, run.trust.hasReadUntrusted)
    : approveAfterUntrusted(asking, request, cause)
  ).catch(endAttempt(run));
  for (const decision of decisions) run.context.decide(decision);
  if (refusal === undefined)
    return keepAllowance(run, requested, { scope, decisions }).catch(endAttempt(run));
  const incomplete = { name: tool, requested, reason: refusal, mayHaveEffect: false, isRefused: true };
  endCall(run, call, { outcome: classifyRefusal(refusal) }, incomplete);
  throw new Error(refusal);
}

/** Continues a call whose step an earlier attempt has started. A person may have approved it with `always`. */
export async function resumeDelegate(run: ToolRun, { requested }: ModelCall): Promise<void> {
  if (requested?.hasApproval) await restoreAllowance(run, requested).catch(endAttempt(run));
}

/** Without this record, a deployment that exempts the delegate would run a call that the person has refused. */
async function recordTerms(run: ToolRun, requested: RequestedCall, terms: Terms): Promise<Terms> {
  const call: Call<Terms> = {
    kind: 'tool',
    name: `${requested.call.toolName}: question`,
    request: { input: requested.sent },
    run: () => Promise.resolve(terms),
    unpaid: () => true,
    trace: false,
  };
  return run.context.calls.run(requested.placeApproval(call)).catch(endAttempt(run));
}

/** Returns a handler that keeps an error from the model. */
function endAttempt(run: ToolRun): (error: unknown) => never {
  return (error) => {
    run.end(error);
    throw error;
  };
}
