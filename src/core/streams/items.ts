/** Makes the items of a stream from the results of calls. Writers and readers must get the same items. */
import type { AnswerItem, StreamItem, ToolOutcome, ToolResultItem } from './entry';
import { parseJson } from '../json';
import { firstCharacters } from '../one-line';

/** The fields of the AI SDK's content parts that a stream shows. */
export interface AnswerContent {
  readonly type: string;
  readonly text?: string;
  readonly toolCallId?: string;
  readonly toolName?: string;
  readonly input?: string;
  readonly result?: unknown;
}

/** Maximum length of the JSON of a tool's input or output. A longer one becomes a truncated string. */
const VALUE_MAXIMUM = 64 * 1024;

/** Returns an answer, and the results of the tools that its provider has run. */
export function answerItems(id: string, content: readonly AnswerContent[]): [AnswerItem, ...StreamItem[]] {
  const ofType = (wanted: string): AnswerContent[] => content.filter(({ type }) => type === wanted);
  const joined = (type: string): string => ofType(type).reduce((all, { text = '' }) => all + text, '');
  const calls = ofType('tool-call').map(({ toolCallId = '', toolName = '', input = '' }) => ({
    toolCallId,
    tool: toolName,
    input: limited(parseInput(input)),
  }));
  return [
    { type: 'answer', id, reasoning: joined('reasoning'), text: joined('text'), calls },
    ...ofType('tool-result').map(({ toolCallId = '', result }) => ({
      ...resultItem(id, toolCallId, { output: result }),
      ...(calls.some((call) => call.toolCallId === toolCallId) ? {} : { isDeferred: true as const }),
    })),
  ];
}

export function resultItem(id: string, toolCallId: string, { output, error }: ToolOutcome): ToolResultItem {
  const outcome =
    error === undefined ? { output: limited(output) } : { error: error.slice(0, VALUE_MAXIMUM) };
  return { type: 'result', id, toolCallId, ...outcome };
}

function parseInput(input: string): unknown {
  return input.trim() === '' ? {} : parseJson(input, input);
}

function limited(value: unknown): unknown {
  const json = JSON.stringify(value ?? null);
  if (json.length <= VALUE_MAXIMUM) return value ?? null;
  return `${firstCharacters(typeof value === 'string' ? value : json, VALUE_MAXIMUM)}…`;
}
