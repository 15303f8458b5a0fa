/** A doubt about the work of a step that has completed. Hooks and rows store this type, so only add fields. */
export interface TaskWarning {
  /** The id of the step. */
  readonly step: string;
  readonly agent: string;
  /**
   * The kind of doubt. Later versions may add kinds.
   *
   * - `cutOff`: the model had to answer without tools, as at its `maxSteps`.
   * - `silent`: the model gave no answer after a write.
   * - `handoffCircle`: Cadre has ended a circle of handoffs.
   * - `droppedCall`: the answer is a tool call as text, or only commentary.
   * - `failedCall`: a write or a delegate failed, and never completed with the same input.
   * - `refusedCall`: the same for a call that a person, a rule or a limit has refused.
   * - `missingWork`: a required delegate began no write, or a replacement lacks a required tool.
   * - `uncertainWrite`: a write without a compensation failed or was replaced, so its effect may have happened.
   * - `repeatedWrite`: a write or a delegate that can write completed several times with the same input.
   * - `warnedRows`: completed rows of a `map` have warnings.
   */
  readonly kind:
    | 'cutOff'
    | 'silent'
    | 'handoffCircle'
    | 'droppedCall'
    | 'failedCall'
    | 'refusedCall'
    | 'missingWork'
    | 'uncertainWrite'
    | 'repeatedWrite'
    | 'warnedRows'
    | (string & {});
  /** One sentence without a full stop. It has only declared names and counts, and its wording may change. */
  readonly message: string;
}
