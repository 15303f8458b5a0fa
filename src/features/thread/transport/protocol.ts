/**
 * The additions of `cadre/chat` to the AI SDK's protocol. Each request says what its page has, and each response says what the
 * page lacks. Open tabs outlive a deployment, so only add fields.
 */
import type { PageMessage } from './followed-chat';

/** The name of the page's state in a body, a header or a query, and the start of the comments that carry a {@link PageEvent}. */
export const PROTOCOL = 'cadre';
/** The header that marks a refusal by `authorize`. Its request is never repeated, whatever the status. */
export const REFUSAL_HEADER = 'cadre-refusal';
/** The greatest number of answers in a position. */
export const POSITION_MAXIMUM = 50;

export interface PageState {
  /** A random id, which lasts until the page is loaded again. */
  readonly id: string;
  /** The last ended answers of the page, each as {@link markAnswer} returns it. Present if the page follows the thread. */
  readonly position?: readonly string[];
  /** The turns that the page has sent or begun to show, and must still get as streams. */
  readonly unread?: readonly string[];
  /** The turn that the page has streamed last, and the number of its transient parts so far. */
  readonly pieces?: readonly [turn: string, count: number];
  /** Hashes of the questions that the page shows. */
  readonly shown?: readonly string[];
  /** The turns that the page stops, or has stopped. */
  readonly stopped?: readonly string[];
  /** In an edit or a retry: the newest turns that the page had rendered at the click. */
  readonly seen?: readonly string[];
  /** In an edit or a retry: an id that is the same for each repetition. */
  readonly request?: string;
  /** True if the page asks only for events, until the thread is at rest. */
  readonly watches?: boolean;
}

/** The difference between a position and the thread. */
export interface ThreadEvent {
  readonly type: 'thread';
  /** The last answer on which both agree. Absent if there is none. */
  readonly after?: string;
  /** The answers up to that one that an undo has changed. */
  readonly changed: readonly PageMessage[];
  /** All later messages, up to the answer that the page must stream. */
  readonly messages: readonly PageMessage[];
  /** The turn of that answer. */
  readonly running?: string;
  /** True if that turn still waits for a question that the page shows. */
  readonly isAsking: boolean;
  /** The messages behind it. */
  readonly waiting: readonly PageMessage[];
  /** The turn of each waiting message. */
  readonly waitingTurns?: readonly string[];
  /** The unread turns that have left the thread. `error` is present if a turn could not start. */
  readonly gone: readonly { readonly turn: string; readonly error?: string }[];
}

/** An open background job of a chat. */
export interface ChatJob {
  readonly id: string;
  /** Name of its agent or task. */
  readonly name: string;
  /** `waiting`: it waits for a person. */
  readonly status: 'running' | 'waiting';
  /** Its newest 100 data parts. Each `map` has a part `data-map` with `{ total, completed, failed }`. */
  readonly parts: readonly {
    readonly type: `data-${string}`;
    readonly id?: string;
    readonly data: unknown;
  }[];
  /** The calls that wait for the user. Pass an `id` to `respond` of the transport. */
  readonly approvals: readonly { readonly id: string; readonly tool: string; readonly input: unknown }[];
}

export type PageEvent =
  | ThreadEvent
  /** The message is in the thread's log. */
  | { readonly type: 'accepted'; readonly turn: string }
  /** The answer now shows these questions. */
  | { readonly type: 'asked'; readonly hashes: readonly string[] }
  /** The stream leaves out this number of transient parts. */
  | { readonly type: 'pieces'; readonly count: number }
  | { readonly type: 'jobs'; readonly jobs: ChatJob[] }
  /** The thread has more than this answer, so the page must watch it. */
  | { readonly type: 'more' }
  /** The response has no answer, and was not cut off. */
  | { readonly type: 'end' };

/** Returns a hash (FNV-1a) of the id of an answer, and the number of its undone calls. Only an undo changes an ended answer. */
export function markAnswer(id: string, undone: number): string {
  let hash = 2_166_136_261;
  for (let index = 0; index < id.length; index += 1)
    hash = Math.imul(hash ^ id.charCodeAt(index), 16_777_619);
  return `${(hash >>> 0).toString(36)}.${undone}`;
}
