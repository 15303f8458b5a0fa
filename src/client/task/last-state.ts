import type { Client } from '@temporalio/client';
import type { TaskEvent } from '../../core/event-log/event';
import { TaskProjection } from '../../core/event-log/projection';
import type { TaskState } from '../../core/event-log/state';
import { PRESENT_RUN, type ReadOptions, readFacts } from '../event-log/history-reader';
import { readShared } from './shared-reads';

/** The state after some runs of a task, and the times of their events in ms since 1970. */
export interface TimedRuns {
  readonly state: TaskState;
  readonly startedAt: number;
  /** The time at which the task got its queue key or its lock. */
  readonly acquiredAt: number | undefined;
  /** The time of the last start or completion of each step. */
  readonly times: ReadonlyMap<string, number>;
}

/** Reads the state of a task from its last run, which starts with the state of the earlier runs. */
export async function lastState(client: Client, id: string): Promise<TaskState> {
  return (await readLastRun(client, id)).state;
}

/** Like {@link lastState}, with the times of that run. */
export function readLastRun(client: Client, id: string): Promise<TimedRuns> {
  return readShared(client, `last run ${id}`, () => readTimedRuns(client, id, { firstRunId: PRESENT_RUN }));
}

export async function readTimedRuns(client: Client, id: string, runs?: ReadOptions): Promise<TimedRuns> {
  const projection = new TaskProjection();
  const times = new Map<string, number>();
  let startedAt = Infinity;
  let acquiredAt: number | undefined;
  for await (const fact of readFacts(client, id, runs)) {
    startedAt = Math.min(startedAt, fact.time);
    for (const event of projection.next(fact)) {
      if (event.type === 'dequeued' || event.type === 'lockAcquired') acquiredAt = fact.time;
      noteStepTime(times, event, fact.time);
    }
  }
  return { state: projection.state, startedAt, acquiredAt, times };
}

export function noteStepTime(times: Map<string, number>, event: TaskEvent, time: number): void {
  if (event.type === 'stepScheduled' || event.type === 'stepCompleted')
    times.set(event.step, Math.max(time, times.get(event.step) ?? 0));
}
