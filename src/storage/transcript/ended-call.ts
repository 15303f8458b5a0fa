import type { CallOutcome } from '../../core/delegation/call-outcome';
import type { TaskWarning } from '../../core/task/task-warning';

/** A call of a write tool, a delegate or an undeclared tool. `stored-call.ts` has its stored form. */
export interface EndedCall {
  /** Absent for an undeclared tool. */
  readonly name?: string;
  /** Hash of the input. */
  readonly input: string;
  /** The same for all calls of one answer, and higher for those of a later one. */
  readonly answer: number;
  readonly outcome: CallOutcome;
  /** Present if the call has passed the gate, and has a record or a step. */
  readonly hasRun?: true;
  /** Present if a person has let the call run after an unanswered write. */
  readonly followsYes?: true;
  /** Present if no gate has judged the call, so that it may have repeated an equal write. */
  readonly isUngated?: true;
  /** Present for a call that only reads, which is listed because a person has refused it. */
  readonly isRead?: true;
  /** Present for a delegate that turned out to have only read tools, such as those of an MCP server, and for a read by a tool's `effect` function. */
  readonly hasOnlyRead?: true;
  /** The version of the agent's workspace when the call began. */
  readonly workspace?: string;
  /** The warnings of a delegate, and of the calls below it. */
  readonly warnings?: readonly TaskWarning[];
  /** Present for a write whose work must still be done. A later call may do it. See `models/rules/open-writes.ts`. */
  readonly isOpen?: true;
  /** Present for such a write, and for the writes and reads that have completed after it. */
  readonly excerpt?: CallExcerpt;
}

/** The beginnings of a call's input and of its result or error, each on one line. */
export interface CallExcerpt {
  readonly input: string;
  readonly result: string;
  /** Present for an open write, unless 0.8.0 has marked it. */
  readonly version?: 2;
  /** Present for a call that has only read: the trust of its result. */
  readonly read?: 'trusted' | 'untrusted';
  /** The valid fields of an invalid input, or all fields of a call that may correct one. */
  readonly fields?: FieldHashes;
}

/** The hash of each field's value, by the hash of its path. */
export type FieldHashes = Readonly<Record<string, string>>;
