/** The functions with which the page tries a recorded model call again. */
import type { CallAnswer, CallEstimate, CallRef } from '../rehearsal/call/types';

export interface TryApi {
  /** Describes a try with the current code. It sends nothing to a model. */
  previewTry(request: { readonly ref: CallRef }, signal?: AbortSignal): Promise<TryPreview>;
  /** Rehearses the call. Each request with a new idempotency key asks the model again. */
  tryCall(request: TryRequest, signal?: AbortSignal): Promise<TryResult>;
}

export interface TryPreview extends CallEstimate {
  /** The agent's instructions in the current code. Absent unless they are a string. */
  readonly instructions?: string;
  /** The instructions of the recorded call, as a text to edit if `instructions` is absent. */
  readonly recordedInstructions?: string;
}

export interface TryRequest {
  readonly ref: CallRef;
  /** The recipient that the page has named. The try is refused if another one would get the conversation. */
  readonly recipient: Pick<CallEstimate, 'provider' | 'host'>;
  readonly model?: string;
  readonly instructions?: string;
  /** Limit in US dollars. The budget always allows only one model call. */
  readonly money?: number;
}

export interface TryResult {
  /** Id of the rehearsal. */
  readonly id: string;
  readonly recorded: CallAnswer;
  readonly rehearsed: CallAnswer;
  /** Summaries of the differences between the tool calls. */
  readonly differences: readonly string[];
}
