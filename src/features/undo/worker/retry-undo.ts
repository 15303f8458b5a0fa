/** Retries the waiting compensations of a run, by the rules of `cadre retry`. */
import { failureInfo } from '../../../core/failure-info';
import { readRunningTask } from '../../bulk/client/read-task';
import { retryTarget } from '../../bulk/client/retry';
import { listWaitingTasks } from '../client/selection/find-waits';
import type { UndoClient } from '../client/selection/undo-records';
import type { RunToUndo } from '../core/selection-undo';

const NOTE = 'The undo was repeated';
/** Time in ms within which the worker of a waiting undo must accept the retry. */
const ANSWER_TIME_LIMIT = 30_000;

/** Returns the reason why a retry was not possible. It has no ids and no content of a task. */
export async function retryUndo(client: UndoClient, run: RunToUndo): Promise<string | undefined> {
  let obstacle: string | undefined;
  for await (const id of listWaitingTasks(client.temporal, run))
    obstacle = (await retryTask(client, id)) ?? obstacle;
  return obstacle;
}

async function retryTask(client: UndoClient, id: string): Promise<string | undefined> {
  const { firstRunId = '', waits = [] } = (await readRunningTask(client.temporal, id)) ?? {};
  for (const { step, id: wait } of waits) {
    if (wait === undefined) continue;
    try {
      const { status, message } = await client.temporal.withDeadline(Date.now() + ANSWER_TIME_LIMIT, () =>
        retryTarget(client, { id, firstRunId, wait: { step, id: wait } }, NOTE),
      );
      if (status === 'failed') return message;
    } catch (error) {
      return `Its worker has not accepted the retry (${failureInfo(error).type})`;
    }
  }
  return undefined;
}
