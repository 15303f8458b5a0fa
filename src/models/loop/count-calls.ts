/** Counts the results of a conversation's tool calls, for the report of its step and for the option `calls`. */
import type { ModelMessage, ToolResultPart } from 'ai';
import { countAs, wasStopped } from '../../core/delegation/call-outcome';
import { type CallCount, addCounts } from '../../core/delegation/work-report';
import type { WithParts } from './part-list';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { InvalidCall } from './agent-part';
import type { JudgedResult } from './call-log';

/** An MCP server chooses the names of its tools. A name with other characters could imitate a part of the report. */
const PLAIN_NAME = /^[\w.-]{1,64}$/;

/** Adds the results of a step to the counts, and returns them. Must run before the transcript takes the step. */
export function countCalls(
  conversation: WithParts<unknown>,
  messages: readonly ModelMessage[],
  declared: readonly string[],
  invalid: readonly InvalidCall[],
): JudgedResult[] {
  const { tools, parts } = conversation;
  const { state } = conversation.transcript;
  const results = messages.flatMap(listResults).map((result, index, all): JudgedResult => {
    const { toolName } = result;
    const isNamed = declared.includes(toolName) && PLAIN_NAME.test(toolName);
    return { result, name: isNamed ? toolName : undefined, ...tools.log.judge(result, all.slice(index + 1)) };
  });
  const counts = results.map(toCount);
  // Such a read must not meet the `min` of its tool's writes.
  const ofParts = results.map((one) => (one.started?.rights?.decided?.effect === 'read' ? {} : toCount(one)));
  tools.log.add(messages, parts.needsReads(conversation) ? results.map(keepCompletedRead) : results);
  parts.afterTools(conversation, ofParts, invalid);
  if (counts.length > 0) state.calls = addCounts(state.calls ?? [], counts);
  return results;
}

function toCount({ name, ending: { outcome } }: JudgedResult): CallCount {
  return {
    ...omitUndefined({ name }),
    [countAs(outcome)]: 1,
    ...(outcome.kind === 'reused' && { reused: 1 }),
    ...(wasStopped(outcome) && { stopped: 1 }),
  };
}

/** Makes the log keep a completed read, which it otherwise drops. */
function keepCompletedRead(judged: JudgedResult): JudgedResult {
  const { started, ending } = judged;
  if (started?.rights?.isLogged !== false || ending.outcome.kind !== 'completed') return judged;
  const rights = { ...started.rights, isLogged: true };
  return { ...judged, started: { ...started, rights }, ending: { ...ending, hasOnlyRead: true } };
}

function listResults({ content }: ModelMessage): ToolResultPart[] {
  return typeof content === 'string' ? [] : content.filter((part) => part.type === 'tool-result');
}
