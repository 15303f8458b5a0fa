import { orAborted } from '../../core/time/or-aborted';
import { queueId } from '../../core/task/queue';
import type { TaskState } from '../../core/event-log/state';

/** The end of the last task of each busy queue in this process. */
const tails = new Map<string, Promise<unknown>>();

/** The turn of one task among those with its key in this process. */
export class QueueTurn {
  release: () => void = () => undefined;

  constructor(private readonly signal: AbortSignal | undefined) {}

  /** Resolves after the earlier tasks with the same key. If the signal aborts, resolves at once to cancel the task. */
  async take({ queue, tenant }: TaskState): Promise<void> {
    if (queue === undefined) return;
    const id = queueId('', queue.key, tenant);
    const ahead = tails.get(id) ?? Promise.resolve();
    const released = new Promise<void>((resolve) => (this.release = resolve));
    const tail: Promise<unknown> = Promise.all([ahead, released]).then(
      () => tails.get(id) === tail && tails.delete(id),
    );
    tails.set(id, tail);
    await (this.signal ? orAborted(ahead, this.signal).catch(() => undefined) : ahead);
  }
}
