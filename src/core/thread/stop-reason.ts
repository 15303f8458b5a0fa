import type { ThreadMessage } from './message';

/** The fields that tell why a turn has no complete final text. The released type of `stopReason` cannot gain a member. */
export type EndingFields = Pick<ThreadMessage, 'stopReason' | 'finishReason'>;
export type StopReason = NonNullable<EndingFields[keyof EndingFields]>;

/** The sentences for the log, the command line and the workbench. */
export const STOP_REASONS: Readonly<Record<StopReason, string>> = {
  stopWhen: "The agent's stopWhen ended the turn",
  file: 'The model answered with a file and no text',
  silence: 'The model had nothing to add',
  length: 'The answer was cut off at its limit of tokens (maxOutputTokens)',
};

export function toEndingFields(reason: StopReason | undefined): EndingFields {
  if (reason === undefined) return {};
  return reason === 'length' ? { finishReason: reason } : { stopReason: reason };
}

export function readStopReason({ stopReason, finishReason }: EndingFields = {}): StopReason | undefined {
  return stopReason ?? finishReason;
}
