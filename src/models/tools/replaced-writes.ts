/** Decides what a replacement does with a call of a write tool that the failed agent has used. */
import type { Ask } from '../../activities/questions/ask';
import { omitUndefined } from '../../core/values/omit-undefined';
import { callKey } from '../../storage/calls/call-journal';
import type { ToolRun } from './tool-run';
import type { ToolRecord, ToolCall } from './tool-types';

/** Returns the replaced agent that has called this write tool, if there is one. */
export function findReplacedCaller(
  tools: ToolRun,
  { name, rights }: Pick<ToolCall, 'name' | 'rights'>,
): string | undefined {
  if (rights.effect === 'read' || tools.isDroppedWithAgent(name)) return undefined;
  return tools.attempt.replacement?.writes.callers.get(name);
}

/** Returns the key of a call's record. `before`: the number of equal calls before this one. */
export function makeToolKey(name: string, input: unknown, before: number): string {
  return callKey(before, { kind: 'tool', name, request: { input } });
}

/** Returns the record of a replaced agent's same call. `before`: the number of equal calls before this one. */
export function findReplacedResult(
  tools: ToolRun,
  call: ToolCall,
  input: unknown,
  before: number,
): ToolRecord | undefined {
  if (findReplacedCaller(tools, call) === undefined) return undefined;
  const write = tools.attempt.replacement?.writes.completed.get(makeToolKey(call.name, input, before));
  // The result of an untrusted tool must not reach a model as trusted text.
  if (write === undefined || (call.rights.trusted === true && !write.isTrusted)) return undefined;
  const { output, modelOutput, modelOutputError, files, knowledge } = write.result as ToolRecord;
  const rationale = `The tool ${call.name} did not run again, because ${write.agent} had made the same call`;
  return {
    output,
    reused: true,
    ...omitUndefined({ modelOutput, modelOutputError, files, knowledge }),
    decisions: [{ type: 'callReused', rationale }],
  };
}

/** Adds the reason to an approval. Steps may be waiting for this question, so its text must not change. */
export function warnOfReplaced(ask: Ask, agent: string): Ask {
  return (asked) =>
    ask({ ...asked, question: `${asked.question} It may repeat a call of the replaced agent ${agent}.` });
}
