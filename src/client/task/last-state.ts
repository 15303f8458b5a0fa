import type { Client } from '@temporalio/client';
import { TaskProjection } from '../../core/task/projection';
import type { TaskState } from '../../core/task/state';
import { PRESENT_RUN, readFacts } from '../history/history-reader';

/** Reads the state of a task from its last run, which starts with the state of the earlier runs. */
export async function lastState(client: Client, id: string): Promise<TaskState> {
  const projection = new TaskProjection();
  for await (const fact of readFacts(client, id, { firstRunId: PRESENT_RUN })) projection.next(fact);
  return projection.state;
}
