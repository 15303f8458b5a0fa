/** Counts the results of a conversation's tool calls, for the report of its step. */
import type { ModelMessage, ToolResultPart } from 'ai';
import { type CallCount, type CallOutcome, addCounts } from '../../core/delegation/work-report';
import type { StepTranscript } from './transcript';

/** An MCP server chooses the names of its tools. A name with other characters could imitate a part of the report. */
const PLAIN_NAME = /^[\w.-]{1,64}$/;

/**
 * Adds the results of a step to the counts. Must run before the transcript takes the step. `refused`: the name of the
 * tool for each call that was not allowed to run.
 */
export function countCalls(
  { state, steps }: StepTranscript,
  messages: readonly ModelMessage[],
  declared: readonly string[],
  refused: readonly string[],
): void {
  // An earlier release has made calls without counting them.
  if (state.calls === undefined && steps.some(({ tools, delegates }) => tools ?? delegates))
    state.hasUncountedCalls = true;
  const refusals = [...refused];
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
  if (counts.length > 0) state.calls = addCounts(state.calls ?? [], counts);
}

function listResults({ content }: ModelMessage): ToolResultPart[] {
  return typeof content === 'string' ? [] : content.filter((part) => part.type === 'tool-result');
}
