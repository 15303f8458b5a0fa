import { digest } from '../../util/digest';

/** Returns the name of the stream with the live output of a task. */
export function streamName(namespace: string, task: string): string {
  return digest(`${namespace}\n${task}`, 40);
}
