import type { Amount, ModelUsage } from '../../core/budget/usage';
import type { PromptMessage } from '../../core/prompts/prompt-message';
import type { CallJournal } from '../../storage/calls/call-journal';
import type { TranscriptFields } from '../../storage/transcript/entries';
import type { Call } from './call';
import type { CallKeys } from './call-keys';

/** A call of a conversation with a transcript. Its place identifies it, so its request may change. */
export interface PlacedCall<Result> extends Call<Result> {
  /** If true, `run` gets its reservation only if a budget applies. */
  readonly hasOwnLimit?: true;
  readonly placed?: Placed | undefined;
  /**
   * Returns the forms that `request` may have had in an earlier attempt. A call that has begun as one of them keeps its
   * key. `prompts`: those of the stored calls that this attempt has not made.
   */
  readonly listEarlierRequests?: (prompts: readonly (readonly PromptMessage[])[]) => readonly unknown[];
  /**
   * Resolves when a write waits for nothing else. Only then is Temporal asked whether it may begin.
   * If it rejects, a write or a call with `runsAsStep` is marked as never begun.
   */
  readonly ready?: Promise<unknown>;
  /** True if the call only approves a tool with `compensate`. The step of that tool asks Temporal. */
  readonly runsAsStep?: boolean;
  /** True if the call has no cost to report, so that it needs no heartbeat. Temporal Cloud bills each one. */
  readonly hasNoUsage?: boolean;
  /** Absent: an aborted or failed call of a model counts with its reservation. */
  readonly onAbort?: OnAbort;
}

/** The cost of a model call that was aborted, or has failed without a refusal. */
export interface OnAbort {
  /** Returns the usage so far, at most `reserved`. Undefined: the call counts with its reservation. */
  readonly estimate: (elapsedMs: number, reserved: Amount) => ModelUsage | undefined;
}

export interface Placed {
  readonly place: string;
  readonly key: string;
  /** Returns more fields for the entry, if one is written. */
  readonly fields?: () => TranscriptFields | Promise<TranscriptFields>;
}

/** The records of an attempt, for a conversation that continues from them. */
export interface OpenedCalls {
  readonly journal: CallJournal;
  readonly keys: CallKeys;
}
