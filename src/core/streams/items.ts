/** Makes the items of a stream from the results of calls. Writers and readers must get the same items. */
import type { AnswerItem, StreamItem, StreamMark, ToolOutcome, ToolResultItem } from './entry';
import { parseJson } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import { firstCharacters } from '../text/one-line';
import { type ToolTraits, type UiPart, UNKNOWN_TOOL, makeCall } from './ui-part';

/** The fields of the AI SDK's content parts that a stream shows. */
export interface AnswerContent {
  readonly type: string;
  readonly text?: string;
  readonly toolCallId?: string;
  readonly toolName?: string;
  readonly input?: string;
  readonly result?: unknown;
  readonly isError?: boolean;
  readonly providerExecuted?: boolean;
  readonly dynamic?: boolean;
  readonly id?: string;
  readonly sourceType?: string;
  readonly mediaType?: string;
  readonly data?: unknown;
  readonly providerMetadata?: Readonly<Record<string, unknown>>;
}

/** Maximum length of the JSON of a tool's input or output. A longer one becomes a truncated string. */
const VALUE_MAXIMUM = 64 * 1024;
const CHAT_VALUE_MAXIMUM = 2 * 1024 * 1024;

/** Returns an answer, and the results of the tools that its provider has run. `isChat`: true in a turn. */
export function answerItems(
  { id, tools = {}, isHeld }: Omit<StreamMark, 'scheduled'>,
  content: readonly AnswerContent[],
  isChat = false,
): [AnswerItem, ...StreamItem[]] {
  const ofType = (wanted: string): AnswerContent[] => content.filter(({ type }) => type === wanted);
  const joined = (type: string): string => ofType(type).reduce((all, { text = '' }) => all + text, '');
  const calls = ofType('tool-call').map((call) => readCall(call, false));
  const isOneText = content.length === 1 && content[0]?.type === 'text';
  const parts =
    isChat && !isOneText
      ? content.flatMap((part) => toUiPart(part, tools[part.toolName ?? '']) ?? [])
      : undefined;
  const continues = (isChat && ofType('tool-call').some((call) => !call.providerExecuted)) || undefined;
  return [
    {
      type: 'answer',
      id,
      reasoning: joined('reasoning'),
      text: joined('text'),
      calls,
      ...omitUndefined({ parts, continues, isHeld }),
    },
    ...ofType('tool-result').map(({ toolCallId = '', ...result }) => ({
      ...resultItem(id, toolCallId, isChat ? readOutcome(result) : { output: result.result }, isChat),
      ...(calls.some((call) => call.toolCallId === toolCallId) ? {} : { isDeferred: true as const }),
    })),
  ];
}

export function resultItem(
  id: string,
  toolCallId: string,
  { output, error }: ToolOutcome,
  isChat = false,
): ToolResultItem {
  const outcome =
    error === undefined ? { output: limitValue(output, isChat) } : { error: error.slice(0, VALUE_MAXIMUM) };
  return { type: 'result', id, toolCallId, ...outcome };
}

/** Returns the result of a tool that the provider has run. */
export function readOutcome({ result, isError }: AnswerContent): ToolOutcome {
  if (!isError) return { output: limitValue(result, true) };
  return { error: typeof result === 'string' ? result : JSON.stringify(result) };
}

/** Returns undefined for content that is not a part of a UI message. */
export function toUiPart(content: AnswerContent, traits: ToolTraits | undefined): UiPart | undefined {
  const { type, text = '', mediaType = '', data, providerExecuted, dynamic } = content;
  if (type === 'text' || type === 'reasoning') return text === '' ? undefined : { type, text, state: 'done' };
  if (type === 'source') return toSourcePart(content);
  if (type === 'file' && typeof data === 'string')
    return { type, mediaType, url: /^https?:/.test(data) ? data : `data:${mediaType};base64,${data}` };
  if (type !== 'tool-call') return undefined;
  const known = providerExecuted ? { ...(dynamic && { dynamic }) } : (traits ?? UNKNOWN_TOOL);
  return makeCall(readCall(content, true), known);
}

/** Leaves out Cadre's marks. Only the recorded source has them, and it must equal the streamed one. */
function toSourcePart({ id, sourceType, providerMetadata: marked, ...source }: AnswerContent): UiPart {
  const { cadre: _marks, ...providerMetadata } = marked ?? {};
  const metadata = Object.keys(providerMetadata).length === 0 ? {} : { providerMetadata };
  return { ...source, ...metadata, type: `source-${sourceType}`, sourceId: id } as UiPart;
}

function readCall(
  { toolCallId = '', toolName: tool = '', input = '' }: AnswerContent,
  isChat: boolean,
): AnswerItem['calls'][number] {
  return { toolCallId, tool, input: limitValue(input.trim() === '' ? {} : parseJson(input, input), isChat) };
}

export function limitValue(value: unknown, isChat = false): unknown {
  const json = JSON.stringify(value ?? null);
  if (json.length <= (isChat ? CHAT_VALUE_MAXIMUM : VALUE_MAXIMUM)) return value ?? null;
  return `${firstCharacters(typeof value === 'string' ? value : json, VALUE_MAXIMUM)}…`;
}
