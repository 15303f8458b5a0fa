import type { ThreadOptions } from '../client/thread';

/** The thread that a caller may use, and the settings of its turns. */
export interface ChatAccess extends ThreadOptions {
  /** Id of the thread. Derive it from the signed-in user, or check that the chat belongs to them. */
  readonly thread: string;
  readonly agent: string;
  /** True: the caller can follow the chat and load its files, but changes nothing, and gets no approval or browser call. Default false. */
  readonly readOnly?: boolean;
  /** Name under which the caller approves tool calls. Default: the caller cannot approve, and others do. */
  readonly approver?: string;
  /** True: the `approver` also approves delegates that have `approval`. Default false. */
  readonly approvesDelegates?: boolean;
  /**
   * True: the `approver` also approves writes that ask because the model has read untrusted text. Default false: only an
   * operator can, so that a customer cannot approve their own refund.
   */
  readonly approvesAfterUntrusted?: boolean;
  /**
   * An edit or a regeneration first undoes the last turn with `true`, and all replaced turns with `'all'`. Default: their
   * effects remain, and the model reads which.
   */
  readonly undo?: boolean | 'all';
  /**
   * Id of the answer to this request's message, such as a new UUID. A repeated request keeps the first id. Each answer
   * needs its own, also after an edit. Default: the id of the turn.
   */
  readonly answerId?: string;
}
