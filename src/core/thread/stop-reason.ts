import type { ThreadMessage } from './message';

export type StopReason = NonNullable<ThreadMessage['stopReason']>;

/** The sentences for the log, the command line and the workbench. */
export const STOP_REASONS: Readonly<Record<StopReason, string>> = {
  stopWhen: "The agent's stopWhen ended the turn",
  file: 'The model answered with a file and no text',
  silence: 'The model had nothing to add',
};
