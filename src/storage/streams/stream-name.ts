import { createHash } from 'node:crypto';

/** Returns the name of the stream with the live output of a task. */
export function streamName(namespace: string, task: string): string {
  return createHash('sha256').update(`${namespace}\n${task}`).digest('hex').slice(0, 40);
}
