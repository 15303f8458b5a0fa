/** Asks a person before a delegate or a task that has no `approval` of its own. The question is that of a tool. */
import type { Terms } from '../gate/types';
import type { ToolSlot } from '../loop/open-step';
import { addRepeatNote, approveAfterUntrusted, approveCall } from '../tools/tool-approval';
import type { ToolRun } from '../tools/tool-run';
import type { Ask } from '../../activities/questions/ask';
import { classifyCall } from '../../core/delegation/classify-call';
import type { Decision } from '../../core/event-log/decision';

/** Throws the error for the model unless the person says yes. */
export async function approveDelegate(
  run: ToolRun,
  slot: ToolSlot,
  { cause, repeats }: Terms,
): Promise<void> {
  const { toolName: tool, toolCallId } = slot.call;
  const number = run.countCallsUpTo(slot);
  const named: Ask = (question) =>
    run.context.ask({ ...question, name: `${tool}-${number}.${question.name}` });
  const decisions: Decision[] = [];
  const asking = {
    ask: repeats ? addRepeatNote(named) : named,
    decide: (one: Decision) => void decisions.push(one),
  };
  const request = { tool, toolCallId, input: slot.sent };
  const refusal = await (cause === undefined
    ? approveCall(asking, request, run.trust.hasReadUntrusted)
    : approveAfterUntrusted(asking, request, cause)
  ).catch((error: unknown) => {
    run.end(error);
    throw error;
  });
  if (refusal === undefined) return;
  for (const decision of decisions) run.context.decide(decision);
  run.noteRefusal(tool);
  run.log.noteOutcome(toolCallId, classifyCall({ result: { refusal, decisions } }));
  run.noteIncomplete({ name: tool, slot, reason: refusal, mayHaveEffect: false, isRefused: true });
  throw new Error(refusal);
}
