/** The format in which attempts write their live output. Readers turn it into the parts of `part.ts`. */
import type { EnvelopeKind } from '../envelope';
import { isRecord, parseJson } from '../json';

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
  /** A piece of the answer `id`, or of the text from `context.stream`. `at`: number of characters before it. */
  | { readonly type: TextKind | 'output'; readonly id: string; readonly at: number; readonly text: string }
  | AnswerItem
  /** The call has failed, so its pieces do not count. */
  | { readonly type: 'discard'; readonly id: string }
  | ToolResultItem;

/** A whole answer of a model, after it was recorded. Every attempt that uses the record writes it again. */
export interface AnswerItem extends Readonly<Record<TextKind, string>> {
  readonly type: 'answer';
  readonly id: string;
  readonly calls: readonly { readonly toolCallId: string; readonly tool: string; readonly input: unknown }[];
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
}

/** Parses a line. Returns undefined for a line that a crash has cut off. */
export function parseEntry(line: string): StreamEntry | undefined {
  const entry = parseJson(line);
  return isRecord(entry) && Array.isArray(entry['items']) ? (entry as unknown as StreamEntry) : undefined;
}

/** Separates the mark from the recorded result of a call. */
export function splitMark<Result>(result: Result): { readonly result: Result; readonly mark?: StreamMark } {
  if (!isRecord(result)) return { result };
  const { streamed: mark, ...rest } = result;
  const isMark = isRecord(mark) && typeof mark['id'] === 'string' && typeof mark['scheduled'] === 'number';
  return isMark ? { result: rest as Result, mark: mark as unknown as StreamMark } : { result };
}
