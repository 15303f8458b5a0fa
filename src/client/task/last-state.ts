import type { Client } from '@temporalio/client';
import { TaskProjection } from '../../core/event-log/projection';
import type { TaskState } from '../../core/event-log/state';
import { PRESENT_RUN, readFacts } from '../event-log/history-reader';

/** Reads the state of a task from its last run, which starts with the state of the earlier runs. */
export async function lastState(client: Client, id: string): Promise<TaskState> {
  const projection = new TaskProjection();
  for await (const fact of readFacts(client, id, { firstRunId: PRESENT_RUN })) projection.next(fact);
  return projection.state;
}
