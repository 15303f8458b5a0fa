import { orAborted } from '../../core/or-aborted';
import { queueId } from '../../core/task/queue';
import type { TaskState } from '../../core/task/state';

/** The end of the last task of each busy queue in this process. */
const tails = new Map<string, Promise<unknown>>();

/** Calls `run` after the earlier tasks with the same key. If `signal` aborts, calls it at once to cancel the task. */
export function runInTurn<Result>(
  { queue, tenant }: TaskState,
  signal: AbortSignal | undefined,
  run: () => Promise<Result>,
): Promise<Result> {
  if (queue === undefined) return run();
  const id = queueId('', queue.key, tenant);
  const ahead = tails.get(id) ?? Promise.resolve();
  const result = (signal ? orAborted(ahead, signal) : ahead).then(run, run);
  const tail: Promise<unknown> = Promise.allSettled([ahead, result]).then(
    () => tails.get(id) === tail && tails.delete(id),
  );
  tails.set(id, tail);
  return result;
}
