/** A write of a turn that Regenerate or an edit has replaced, and that no undo has taken back. Stored data, so only add fields. */
export interface ReplacedWrite {
  /** The same for equal calls. See `models/gate/writes.ts`. */
  readonly identity: string;
  /** `unknown`: the call was interrupted, or its undo has not ended. */
  readonly outcome: 'completed' | 'threw' | 'unknown';
  /** The fields `output` and `modelOutput` of a completed call. Absent if they are large. */
  readonly result?: object;
  /** The idempotency key of a tool that threw. */
  readonly key?: string;
}
