import { isCancellation, sleep } from '@temporalio/workflow';
import { failureInfo } from '../../core/errors/failure-info';
import { acquireLock, releaseLock } from './locking';
import type { TaskRecord } from '../event-log/task-record';

/**
 * Acquires the lock that the task's options name, unless the task already has it. Fails as LockHeld if
 * another task holds the lock. The undo of a completed task waits for it instead.
 */
export async function acquireTaskLock(task: TaskRecord): Promise<void> {
  const { options, locked, takenBack } = task.state;
  const key = options?.lock;
  if (key === undefined || locked) return;
  task.record({ type: 'lockRequested', key });
  try {
    await (takenBack ? waitForLock(task, key) : acquireLock(task.envelope('lock', 'lock'), { key }));
    task.record({ type: 'lockAcquired', key });
  } catch (error) {
    if (!isCancellation(error)) task.record({ type: 'lockRefused', key, failure: failureInfo(error) });
    throw error;
  }
}

/** The activity waits itself, except on a worker of an earlier version. */
async function waitForLock(task: TaskRecord, key: string): Promise<void> {
  for (;;) {
    try {
      return await acquireLock(task.envelope('lock', 'lock'), { key, waits: true });
    } catch (error) {
      if (failureInfo(error).type !== 'LockHeld') throw error;
      await sleep('1 minute', { summary: 'wait for the lock' });
    }
  }
}

/** Releases the task's lock, if it has one. */
export async function releaseTaskLock({ state }: TaskRecord): Promise<void> {
  const { options, locked, root } = state;
  if (options?.lock !== undefined && locked) await releaseLock(options.lock, root);
}
