import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { Piscina } from 'piscina';
import { WORKER_THREADS_FILE, builtFunction } from '../../../util/built-function';
import type * as tasks from './worker-threads/entry';
import { DIST } from '../../../util/package-folders';

/**
 * Runs the tasks in `worker-threads/entry` in worker threads, so that the main thread can send heartbeats in time.
 * Everything that may take more than 50 ms belongs there. The pool starts with the first task and does not
 * keep the process alive.
 */

type Tasks = typeof tasks;
export type WorkerThreadTask = keyof Tasks;

/**
 * Path of the compiled JavaScript, since threads cannot load TypeScript. It is the same from `src` and from
 * `dist`.
 */
const ENTRY =
  builtFunction === undefined
    ? join(DIST, 'features', 'research', 'worker', 'worker-threads', 'entry.js')
    : join(__dirname, WORKER_THREADS_FILE);
const WORKER_THREADS_MAXIMUM = 2;
const IDLE_MILLISECONDS = 5000;

let pool: Piscina | undefined;

/** Returns the maximum number of concurrent tasks. */
export function countWorkerThreads(): number {
  return Math.max(1, Math.min(WORKER_THREADS_MAXIMUM, availableParallelism()));
}

/**
 * Runs a task in a worker thread and returns its result. If `signal` aborts, the thread is stopped and the
 * promise rejects. Errors lose their class between threads, so tasks return expected errors as values.
 */
export async function runInWorkerThread<Task extends WorkerThreadTask>(
  task: Task,
  payload: Parameters<Tasks[Task]>[0],
  signal: AbortSignal,
): Promise<Awaited<ReturnType<Tasks[Task]>>> {
  signal.throwIfAborted();
  pool ??= new Piscina({
    filename: ENTRY,
    minThreads: 0,
    maxThreads: countWorkerThreads(),
    idleTimeout: IDLE_MILLISECONDS,
    atomics: 'disabled',
  });
  return (await pool.run(payload, { name: task, signal })) as Awaited<ReturnType<Tasks[Task]>>;
}

/**
 * Stops the threads. Without this call, they stop after 5 s without a task. The next task starts new ones.
 */
export async function closeWorkerThreads(): Promise<void> {
  const closing = pool;
  pool = undefined;
  await closing?.destroy();
}
