import { inputOfCall } from '../../core/delegation/call-results';
import type { Replay } from '../../core/delegation/pass';
import { CadreError, fieldError } from '../../core/errors/failures';
import { opaqueName } from '../../core/naming/opaque-names';
import type { Plan } from '../../core/task/plan';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';
import { type Task, checkedTaskInput } from './define-task';

/** Returns the hash of the task's key for a parsed input, or undefined if it has no `queue`. Throws InputInvalid. */
export function queueKey({ name, queue }: Task, input: unknown): string | undefined {
  if (queue === undefined) return undefined;
  const field = `\`queue\` of the task "${name}"`;
  let key: unknown;
  try {
    key = queue(input);
  } catch (cause) {
    throw new CadreError('InputInvalid', `Expected ${field} to return a key, got ${String(cause)}`, {
      cause,
    });
  }
  if (typeof key === 'string' && key !== '') return opaqueName(key);
  // An unhandled rejection would end the worker.
  if (key instanceof Promise) key.catch(() => undefined);
  const got = key instanceof Promise ? 'a promise' : key;
  throw fieldError('InputInvalid', `the result of ${field}`, 'a string that is not empty', got);
}

/** Returns the field `queue` of the event `planned`. Throws InputInvalid. */
export async function queueField(
  task: Task,
  given: unknown,
  { steps: [first] }: Plan,
  artifacts: ArtifactStore,
): Promise<{ readonly queue?: string }> {
  if (task.queue === undefined) return {};
  // `run` gets the recorded input. Parsing again could generate other defaults.
  const recorded = first?.run && !first.run.parses ? inputOfCall(first) : undefined;
  const queue = queueKey(task, await (recorded ? load(artifacts, recorded) : checkedTaskInput(task, given)));
  return queue === undefined ? {} : { queue };
}

/** Stops the first pass of a called task, whose caller must first wait for the hashed `key`. */
export class KeyNeeded extends Error {
  constructor(readonly key: string) {
    super('The caller does not hold the key of the called task yet');
  }
}

/** Throws KeyNeeded if the caller must wait for the key of a called task, and CallInvalid if it cannot get it. */
export function checkCalledKey(task: Task, input: unknown, { queue, canQueue }: Replay): void {
  const key = queueKey(task, input);
  if (key === undefined) return;
  if (canQueue && (queue ?? key) === key) throw new KeyNeeded(key);
  if (key === queue) return;
  const problem =
    queue === undefined
      ? 'rows and workflow code cannot wait for a key. Call it from a task with `run` or from a thread'
      : 'it holds another one. Use one key per task or turn';
  throw new CadreError(
    'CallInvalid',
    `The task "${task.name}" has \`queue\`, so its caller must hold the same key, but ${problem}, or start "${task.name}" as a separate task`,
  );
}

/** Returns the error for rows of a task with `queue`. Rows share an activity, so they cannot wait for a turn. */
export function queueRefused(task: string): CadreError {
  return new CadreError(
    'InputInvalid',
    `The task "${task}" has \`queue\`, so it cannot run as rows of a batch or a map. Start one task per row, or use a task without \`queue\``,
  );
}
