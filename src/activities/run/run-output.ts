/**
 * The values that a task's function has streamed in the current pass. The outcome of the pass records them with its
 * calls, so a lost pass shows nothing, and readers need not drop repeats.
 */
import type { RunValue } from '../../core/streams/entry';
import { isPart, readPart } from '../streams/part-scope';

/** Length of the JSON of a pass's values from which further ones are dropped. Progress must not fail a task. */
const LENGTH_MAXIMUM = 2 * 1024 * 1024;

export class RunOutput {
  private readonly values: RunValue[] = [];
  private length = 0;

  /** Implements `context.stream`. Throws a TypeError for an invalid part. */
  readonly stream = (given: unknown): void => {
    // The JSON is a copy, because the function may change its object later.
    const json = JSON.stringify(isPart(given) ? readPart(given) : String(given));
    if (this.length > LENGTH_MAXIMUM) return;
    this.length += json.length;
    this.values.push(JSON.parse(json) as RunValue);
  };

  /** Removes and returns the values since the last call. */
  take(): RunValue[] {
    this.length = 0;
    return this.values.splice(0);
  }
}
