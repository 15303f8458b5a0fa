/** Streamed text in the heartbeats of an attempt. */
import { isRecord } from './json';

/** The field `stream` of a heartbeat's details. */
export interface StreamDetails {
  /** Number of characters streamed since the attempt started. */
  readonly characters: number;
  /** The latest characters. Empty if there have been none for a while. */
  readonly text: string;
}

/** Maximum number of characters in a heartbeat. */
export const STREAM_TEXT_MAXIMUM = 1024;
/** Minimum time between two heartbeats with new text, in ms. */
export const STREAM_INTERVAL = 500;
/** Time between two polls of a client that follows a task, in ms. */
export const STREAM_POLL_INTERVAL = 400;

/** Returns the streamed text in a heartbeat's details, or undefined if there is none. */
export function streamIn(details: unknown): StreamDetails | undefined {
  const stream = isRecord(details) ? details['stream'] : undefined;
  if (!isRecord(stream)) return undefined;
  const { characters, text } = stream;
  return typeof characters === 'number' && typeof text === 'string' ? { characters, text } : undefined;
}
