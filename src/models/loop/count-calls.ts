/** Counts the results of a conversation's tool calls, for the report of its step and for the option `calls`. */
import type { ModelMessage, ToolResultPart } from 'ai';
import { type CallCount, type CallOutcome, addCounts } from '../../core/delegation/work-report';
import type { StepTranscript } from './transcript';
import type { ToolRun } from '../tools/tool-run';

/** An MCP server chooses the names of its tools. A name with other characters could imitate a part of the report. */
const PLAIN_NAME = /^[\w.-]{1,64}$/;

/** Adds the results of a step to the counts. Must run before the transcript takes the step. */
export function countCalls(
  { state, hasUncountedCalls }: StepTranscript,
  messages: readonly ModelMessage[],
  declared: readonly string[],
  tools: ToolRun,
): void {
  if (hasUncountedCalls) state.hasUncountedCalls = true;
  const refusals = tools.takeRefused();
  const judge = ({ toolName, output }: ToolResultPart): CallOutcome => {
    if (output.type === 'execution-denied') return 'refused';
    if (output.type !== 'error-text' && output.type !== 'error-json') return 'done';
    const index = refusals.indexOf(toolName);
    if (index < 0) return 'failed';
    refusals.splice(index, 1);
    return 'refused';
  };
  const counts = messages.flatMap(listResults).map((result): CallCount => {
    const { toolName: name } = result;
    const isNamed = declared.includes(name) && PLAIN_NAME.test(name);
    return { ...(isNamed && { name }), [judge(result)]: 1 };
  });
  // If a deployment has removed the rule, a later one must not find outdated counts.
  if (tools.counter === undefined) state.tallies = undefined;
  else tools.counter.finishAnswer(counts);
  if (counts.length > 0) state.calls = addCounts(state.calls ?? [], counts);
}

function listResults({ content }: ModelMessage): ToolResultPart[] {
  return typeof content === 'string' ? [] : content.filter((part) => part.type === 'tool-result');
}
