import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { Duration } from '@temporalio/common';
import type { Answer, Question } from '../questions/ask';
import type { CallAgent, MapTask, StopOptions } from '../delegation/call';
import type { StreamedPart } from '../../core/streams/ui-part';
import type { ScopeFields } from '../../core/task/task-scope';

/**
 * The second argument of a task's `run`. The function may await only these promises. It may run again from its
 * start at any time, and must then make the same calls.
 */
export interface RunContext extends ScopeFields {
  readonly call: CallAgent<StopOptions>;
  /**
   * Runs a task for each of up to 100,000 items, as a batch that is one step. Resolves when all rows have ended, also if
   * some have failed. The rows share this task's budget, context and tenant, and are undone with it. Rejects with
   * StepFailed if the batch stops before its end.
   */
  readonly map: MapTask;
  /** Waits for milliseconds or a duration such as `'2 days'`, up to 10 years. No worker is busy meanwhile. */
  readonly sleep: (duration: Duration) => Promise<void>;
  /** Asks a person. `name` becomes the id of the step; default `ask`. Rejects with QuestionExpired. */
  readonly ask: (
    question: string | (Omit<Question, 'name'> & { readonly name?: string }),
  ) => Promise<Omit<Answer, 'at'>>;
  /** Resolves to the data of the next message from `task.send(name, data)`. Rejects with MessageTimedOut. */
  readonly receive: <Data = unknown>(name: string, options?: ReceiveOptions<Data>) => Promise<NoInfer<Data>>;
  /**
   * Shows a text or a part to readers of the task (`--follow`, `task.parts()`), as the `stream` of an agent does. Readers
   * get each value once and in order, when the function next waits or ends. It uses no step. Throws for an invalid part.
   */
  readonly stream: (value: string | StreamedPart) => void;
  /**
   * Returns the recorded time at which the function got its latest result, in ms since 1970. Before the first result,
   * it returns the time of the start, or the scheduled time if the task's schedule has at most one start per day.
   */
  readonly now: () => number;
  /** Returns a number from 0 to below 1. The sequence is the same in each replay. Do not use it for secrets. */
  readonly random: () => number;
}

export interface ReceiveOptions<Data = unknown> {
  /** Schema of the data. A message that does not match is logged and skipped. Default: any data. */
  readonly schema?: StandardSchemaV1<unknown, Data>;
  /** Time limit of up to 10 years. Default: none. */
  readonly within?: Duration;
}
