import type { AdmittedCall } from '../tools/tool-run';

/** A model's call of a delegate or a handoff, whose turn has come. */
export interface ModelCall extends AdmittedCall {
  readonly name: string;
  readonly toolCallId: string;
  /** The input as the model gave it. */
  readonly input: unknown;
}
