/**
 * A write that the gate knows from another step, and that no undo has taken back: mostly one of a turn that Regenerate or
 * an edit has replaced. Stored data, so only add fields.
 */
export interface ReplacedWrite {
  /** The same for equal calls. See `models/gate/writes.ts`. */
  readonly identity: string;
  /** The same for all calls of one tool or agent. Absent in records of 0.8.0 and earlier. */
  readonly callee?: string;
  /** `unknown`: the call was interrupted or got no answer, or its undo has not ended. */
  readonly outcome: 'completed' | 'threw' | 'unknown';
  /** The fields `output` and `modelOutput` of a completed call. Absent if they are large. */
  readonly result?: object;
  /** The idempotency key of a tool that threw. */
  readonly key?: string;
  /** Present if its result has reported a failure. `hasReadKey`: its key protects a second try. */
  readonly reported?: { readonly hasReadKey?: true };
  /** Present if its reply was lost, or if it was stopped while it ran. */
  readonly unanswered?: UnansweredWrite;
  /** Present if a person has let it run after an unanswered write. */
  readonly followsYes?: true;
  /** Present if it may have written, and the new turn answers the same message again. */
  readonly isRegenerated?: true;
  /** Present if an earlier call of the same delegate has made it. Such a write is never stored. */
  readonly isOfEarlierCall?: true;
}

export interface UnansweredWrite extends Partial<LostCall> {
  /** The name of the tool or the agent. */
  readonly name: string;
  /** Present if its key protects a second try. */
  readonly hasReadKey?: true;
  /** Present if it holds up no other write. */
  readonly isWaived?: true;
}

/** The facts about an unanswered call that another step cannot read from its journal entry. */
export interface LostCall {
  /** The beginning of the input, as JSON. */
  readonly shownInput: string;
  /** Hash of the input. */
  readonly hash: string;
  /** Present if the program tolerates a failure of the call. */
  readonly isTolerated?: true;
}
