/** A doubt about the work of a step that has completed. Hooks and rows store this type, so only add fields. */
export interface TaskWarning {
  /** The id of the step. */
  readonly step: string;
  readonly agent: string;
  /**
   * The kind of doubt. Later versions may add kinds.
   *
   * - `cutOff`: the model had to answer without tools, as at its `maxSteps`.
   * - `silent`: a delegate gave no answer after a write, or a chat's turn has a write and no text.
   * - `handoffCircle`: Cadre refused a handoff, because the agents only passed the request around.
   * - `droppedCall`: the answer is a tool call as text, or only commentary.
   * - `failedCall`: a write or a delegate failed, and never completed with the same input. The failure was
   *   tolerated, was replaced by other work, or happened in a chat.
   * - `refusedCall`: a person, a rule such as `max`, or a limit refused such a call, and it never completed.
   * - `missingWork`: a required delegate began no write, or a replacement lacks a required tool.
   * - `uncertainWrite`: a write without a compensation failed or was replaced, so its effect may have happened.
   * - `repeatedWrite`: only in old tasks. A write completed several times with the same input.
   * - `warnedRows`: completed rows of a `map` have warnings. `agent` is the name of their task.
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
