/** The format in which attempts write their live output. Readers turn it into the parts of `part.ts`. */
import type { QuestionPurpose } from '../task/questions';
import type { EnvelopeKind } from '../attempt/envelope';
import { isRecord, parseJson } from '../values/json';
import type { QuestionPart, StepPart } from './part';
import type { StreamedPart, ToolTraits, UiPart } from './ui-part';

/** One line of a stream: the output of one attempt since its last line. A line may be stored twice. */
export interface StreamEntry {
  readonly step: string;
  readonly agent: string;
  readonly kind: EnvelopeKind;
  /** Time at which the activity was scheduled, in ms since 1970. With `retry`, it orders the attempts of a step. */
  readonly scheduled: number;
  /** Temporal's number of the attempt. It starts again after a question or a delegation. */
  readonly retry: number;
  /** Number of the attempt, as the agent sees it. */
  readonly attempt: number;
  readonly time: number;
  readonly items: readonly StreamItem[];
}

export type TextKind = 'text' | 'reasoning';

export type StreamItem =
  | PieceItem
  | AnswerItem
  /** The call has failed, so its pieces do not count. After a whole answer: the next one replaces its text and reasoning. */
  | { readonly type: 'discard'; readonly id: string }
  | ToolResultItem
  | DataItem
  /** In a chat: a call, a source or a file in the answer `id`, before that answer is whole. */
  | { readonly type: 'content'; readonly id: string; readonly slot: string; readonly part: UiPart }
  /** In a chat: the parsed input of a running call, or its preliminary output. */
  | {
      readonly type: 'update';
      readonly id: string;
      readonly toolCallId: string;
      readonly input?: unknown;
      readonly output?: unknown;
    };

/** A piece of the answer `id`, of a tool's `input` in it, or of the text from `context.stream`. */
export interface PieceItem {
  readonly type: TextKind | 'input' | 'output';
  readonly id: string;
  /** Number of characters of this type and id before it. */
  readonly at: number;
  readonly text: string;
  /** In a chat: the part of the answer to which it belongs, or the id of the tool call that has written it. */
  readonly slot?: string;
  /** Present if that part ends here. */
  readonly isLast?: true;
}

/** A part from `context.stream`. It replaces an earlier one with the same `id`. */
export interface DataItem {
  readonly type: 'data';
  readonly id: string;
  readonly part: StreamedPart;
}

/** A text or a part that a task's function has streamed. The log of the task has it, and no line of the stream. */
export type RunValue = string | StreamedPart;

/** The items of one line or of a step's records. `after`: an attempt has ended before them, or its whole activity. */
export interface ItemBatch {
  readonly type: 'items';
  readonly items: readonly StreamItem[];
  readonly after?: 'retry' | 'end';
}

/** The turn begins or stops waiting for a person or a browser. */
export interface WaitChange {
  readonly type: 'wait';
  readonly isWaiting: boolean;
}

/** The output of a turn, from which its message is made. */
export type ChatEvent =
  | (ItemBatch & { readonly step: string; readonly agent?: string })
  | StepPart
  | (QuestionPart & { readonly name: string; readonly purpose?: QuestionPurpose; readonly about?: unknown });

/** A whole answer of a model, after it was recorded. Every attempt that uses the record writes it again. */
export interface AnswerItem extends Readonly<Record<TextKind, string>> {
  readonly type: 'answer';
  readonly id: string;
  readonly calls: readonly { readonly toolCallId: string; readonly tool: string; readonly input: unknown }[];
  /** In a chat: all parts in their order, unless the answer is one text. */
  readonly parts?: readonly UiPart[];
  /** In a chat: present if the answer calls tools that its provider does not run. */
  readonly continues?: true;
  readonly isHeld?: true;
}

export interface ToolOutcome {
  readonly output?: unknown;
  readonly error?: string;
}

export interface ToolResultItem extends ToolOutcome {
  readonly type: 'result';
  /** Id of the answer with the call. Some providers repeat `toolCallId` in each answer. */
  readonly id: string;
  readonly toolCallId: string;
  /** True if the provider runs the tool itself and gives its result in a later answer. `id` is then that answer's. */
  readonly isDeferred?: true;
}

/** The field `streamed` in the recorded result of a call. It links the record to the items of a stream. */
export interface StreamMark {
  /** Id of the answer. */
  readonly id: string;
  readonly scheduled: number;
  /** Present in the record of a tool. */
  readonly toolCallId?: string;
  /** The parts that the tool has streamed. */
  readonly data?: readonly DataItem[];
  /** In a chat: the tools that the answer calls, by name. */
  readonly tools?: Readonly<Record<string, ToolTraits>>;
  /** In a chat: present if the agent has `stream: false`. Only its page reads the record, when the step completes. */
  readonly isHeld?: true;
}

/** Parses a line. Returns undefined for a line that a crash has cut off. */
export function parseEntry(line: string): StreamEntry | undefined {
  const entry = parseJson(line);
  if (!isRecord(entry) || !Array.isArray(entry['items'])) return undefined;
  // Releases up to 0.7.0 stored some types of items in the field `item` of a `discard`.
  const items = (entry['items'] as { readonly item?: unknown }[]).map((stored) => stored.item ?? stored);
  return { ...entry, items } as unknown as StreamEntry;
}

/** Separates the mark from the recorded result of a call. */
export function splitMark<Result>(result: Result): { readonly result: Result; readonly mark?: StreamMark } {
  if (!isRecord(result)) return { result };
  const { streamed: mark, ...rest } = result;
  const isMark = isRecord(mark) && typeof mark['id'] === 'string' && typeof mark['scheduled'] === 'number';
  return isMark ? { result: rest as Result, mark: mark as unknown as StreamMark } : { result };
}
