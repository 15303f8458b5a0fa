/** The transcript of a thread, as `thread.messages()` returns it. */
import type { FailureInfo } from '../errors/failures';
import type { StoredFile } from '../values/stored-file';
import type { TaskContext } from '../task/task-scope';
import type { ModelUsage } from '../budget/usage';
import type { Notice } from './job';
import type { TaskWarning } from '../task/task-warning';

export interface ThreadMessage {
  /** The id from `send` or `say` for a user's message. For an answer, the `answerId` from `authorize`, or the id of the turn. */
  readonly id: string;
  readonly role: 'user' | 'assistant';
  /** Id of the task that runs the turn. */
  readonly turn: string;
  /** All text of the message. */
  readonly text: string;
  readonly parts: readonly MessagePart[];
  /** The agent that gave the answer. */
  readonly agent?: string;
  /** Present if the message is from `thread.append`. It keeps its id, and its turn has no task. */
  readonly imported?: true;
  /**
   * Present on the answer of a turn that failed or was cancelled. Steps with a compensation were undone, unless
   * the turn was dismissed. The answer has the parts that were streamed until then.
   */
  readonly failure?: FailureInfo;
  /**
   * Present on the answer of a turn that completed without a final text. `stopWhen`: the agent's condition ended it.
   * `file`: the model answered with a file alone. `silence`: the model had nothing to add to an earlier text or a write.
   */
  readonly stopReason?: 'stopWhen' | 'file' | 'silence';
  /** Present on the answer of a turn that completed with a text that was cut off at the agent's `maxOutputTokens`. */
  readonly finishReason?: 'length';
  /** Present on the answer of a turn that completed with unfinished work. Its last part is the agent's `unfinishedNote`. */
  readonly unfinished?: true;
  /** Present on the answer of a turn that the end of a background job has started. Such a turn has no user's message. */
  readonly notice?: Notice;
  /** The message as a chat page shows it. Present only with the option `ui`, and not in turns of earlier releases. */
  readonly ui?: {
    /** Parts in the format of the AI SDK's UI messages. Absent if they have no more than `parts`. */
    readonly parts?: readonly { readonly type: string; readonly [field: string]: unknown }[];
    /** The metadata that the page has sent. */
    readonly metadata?: unknown;
    /** The usage of an answer's turn, and its end in ms since 1970. */
    readonly usage?: readonly ModelUsage[];
    readonly at?: number;
    /** The context of an answer's turn, if it has one. It is not enumerable, so the JSON of the message lacks it. */
    readonly context?: TaskContext;
    /** The warnings of an answer's turn. Like `context`, they are not enumerable, because they can name hidden tools. */
    readonly warnings?: readonly TaskWarning[];
    /** @internal The start of the links to the files of a user's message, for `onTurnEnd`. */
    readonly filesUrl?: string;
    /** @internal Present in an entry of the transcript if the parts have a separate record. */
    readonly hasParts?: true;
    /** @internal Present in an entry if the parts are those of the message, with a `step-start` at these indexes. */
    readonly stepStarts?: readonly number[];
  };
}

export type MessagePart =
  | { readonly type: 'text'; readonly text: string }
  | StoredFile
  | {
      readonly type: 'tool';
      readonly toolCallId: string;
      readonly tool: string;
      readonly input: unknown;
      readonly output?: unknown;
      /** Present if the tool failed or was refused. */
      readonly error?: string;
      /** Present if the effects of the call were undone. */
      readonly undone?: true;
    };

export type ToolPart = Extract<MessagePart, { readonly type: 'tool' }>;

/** The error of a call that had no result when its turn ended. */
export const UNFINISHED_TOOL = 'The tool did not finish.';

export function joinTexts(parts: readonly MessagePart[]): string {
  return parts.flatMap((part) => (part.type === 'text' ? [part.text] : [])).join('\n\n');
}

/** Returns the id of `call`, with its position if other `parts` have the same id. */
export function identifyCall(call: ToolPart, parts: readonly MessagePart[]): string {
  const { toolCallId } = call;
  const namesakes = parts.filter((part) => part.type === 'tool' && part.toolCallId === toolCallId);
  return namesakes.length > 1 ? `${toolCallId}#${namesakes.indexOf(call)}` : toolCallId;
}

/** Marks tool calls as undone. `ids` come from {@link identifyCall}. Records up to 0.4.0 have no positions. */
export function markUndone(parts: readonly MessagePart[], ids: readonly string[]): MessagePart[] {
  const isUndone = (call: ToolPart): boolean =>
    ids.includes(call.toolCallId) || ids.includes(identifyCall(call, parts));
  return parts.map((part) => (part.type === 'tool' && isUndone(part) ? { ...part, undone: true } : part));
}

/** Makes `ui.context` and `ui.warnings` non-enumerable, because servers send these messages to their pages. */
export function hideServerFields(message: ThreadMessage): ThreadMessage {
  const { context, warnings, ...ui } = message.ui ?? {};
  if (context === undefined && warnings === undefined) return message;
  for (const [name, value] of Object.entries({ context, warnings })) {
    if (value !== undefined) Object.defineProperty(ui, name, { value, writable: true, configurable: true });
  }
  return { ...message, ui };
}
