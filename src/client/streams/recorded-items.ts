import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type StreamItem, type StreamMark, splitMark } from '../../core/streams/entry';
import { type AnswerContent, answerItems, resultItem } from '../../core/streams/items';
import type { StepCall } from '../task/step-calls';

interface RecordedTool {
  readonly output?: unknown;
  readonly error?: string;
  readonly refusal?: string;
}

/** Returns the items of the streamed calls of activities that were scheduled up to `time`. */
export function recordedItems(
  calls: readonly StepCall[],
  time: number,
  { isChat = false, withHeld = false } = {},
): StreamItem[] {
  return calls.flatMap(({ result: recorded }): StreamItem[] => {
    const { result, mark } = splitMark(recorded);
    if (mark === undefined || mark.scheduled > time) return [];
    const { id, toolCallId, data = [], isHeld } = mark;
    if (isHeld && !withHeld) return [...data];
    if (toolCallId === undefined) return answerItems(mark, contentOf(result), isChat);
    const { output, refusal, error = refusal } = result as RecordedTool;
    return [...data, resultItem(id, toolCallId, omitUndefined({ output, error }), isChat)];
  });
}

/** Returns the items in the output of a step that has run a tool with `compensate`. */
export function toolStepItems(toolCallId: string, recorded: unknown): StreamItem[] {
  const { output, data = [] } = (recorded ?? {}) as RecordedTool & Pick<StreamMark, 'data'>;
  return [...data, resultItem('', toolCallId, { output }, true)];
}

/** Returns the text of the last recorded answer of a model, or an empty string. */
export function lastAnswerText(calls: readonly StepCall[]): string {
  const last = calls.findLast(({ kind, result }) => kind === 'model' && result !== undefined);
  return answerItems({ id: '' }, contentOf(last?.result))[0].text;
}

function contentOf(result: unknown): AnswerContent[] {
  const content = isRecord(result) ? result['content'] : undefined;
  return Array.isArray(content) ? (content.filter(isRecord) as unknown as AnswerContent[]) : [];
}
