/** Asks a person before a delegate or a task whose entry has no `approval`. The question is that of a tool. */
import { addPartialWorkNote } from '../gate/partial-work-rule';
import type { Terms, Verdict } from '../gate/types';
import type { RequestedCall } from '../loop/open-step';
import { endCall } from '../tools/end-call';
import { addRepeatNote, approveAfterUntrusted, approveCall } from '../tools/tool-approval';
import type { ToolRun } from '../tools/tool-run';
import type { Call } from '../../activities/calls/call';
import type { Ask } from '../../activities/questions/ask';
import { classifyRefusal } from '../../core/delegation/classify-call';
import type { Decision } from '../../core/event-log/decision';
import type { ModelCall } from './model-call';

/** Throws the error for the model if the call asks a person, who refuses it. The terms of an earlier attempt replace the verdict's. */
export async function approveDelegate(run: ToolRun, call: ModelCall, verdict: Verdict): Promise<void> {
  const { requested, admission } = call;
  if (requested === undefined || (verdict.kind !== 'ask' && !requested.hasApproval)) return;
  await admission.isolate();
  const { toolName: tool, toolCallId } = requested.call;
  const { cause, repeats, followsPartialWork } = await recordTerms(run, requested, verdict.terms);
  const number = run.countCallsUpTo(requested);
  const named: Ask = (question) =>
    run.context.ask({ ...question, name: `${tool}-${number}.${question.name}` });
  const explained = followsPartialWork ? addPartialWorkNote(named) : named;
  const decisions: Decision[] = [];
  const asking = {
    ask: repeats ? addRepeatNote(explained) : explained,
    decide: (one: Decision) => void decisions.push(one),
  };
  const request = { tool, toolCallId, input: requested.sent };
  const refusal = await (cause === undefined
    ? approveCall(asking, request, run.trust.hasReadUntrusted)
    : approveAfterUntrusted(asking, request, cause)
  ).catch((error: unknown) => {
    run.end(error);
    throw error;
  });
  if (refusal === undefined) return;
  for (const decision of decisions) run.context.decide(decision);
  const incomplete = { name: tool, requested, reason: refusal, mayHaveEffect: false, isRefused: true };
  endCall(run, call, { outcome: classifyRefusal(refusal) }, incomplete);
  throw new Error(refusal);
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
  return run.context.calls.run(requested.placeApproval(call)).catch((error: unknown) => {
    run.end(error);
    throw error;
  });
}
