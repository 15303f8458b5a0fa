/**
 * Recognises the task of a turn whose start the store has lost, usually in a restore from a backup.
 *
 * 1. A task gets its plan after the record of its start. So a task with a plan and without that record is *lost*.
 * 2. The start is not written again while the task runs. A model agent then waits for a person, and repeats no call.
 * 3. If the thread has the turn's message, the ended task gives it its answer. Otherwise the task stays outside the thread.
 */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { lastState } from '../../../client/task/last-state';
import { TURN_MEMO } from '../../../core/naming/names';
import { type TurnPlace, hashMessage, makeTurnGoal } from '../../../core/thread/turn-task';
import type { TurnRecords } from '../../../storage/thread/thread-store';
import { isRunning } from './thread-client';

export interface LostTask {
  readonly isRunning: boolean;
  /** False if the turn's id now belongs to a message with other content. */
  readonly isOwn: boolean;
  /** The key of its thread. Undefined for turns of earlier releases. */
  readonly key: string | undefined;
}

/** Number of events in a history until the end of its first workflow task. */
const OPENING_LENGTH = 3;

export async function findLostTask(
  temporal: Client,
  records: TurnRecords,
  turn: string,
): Promise<LostTask | undefined> {
  const task = await temporal.workflow.getHandle(turn).describe().catch(unlessNotFound);
  return task && checkLostTask(temporal, records, task);
}

/** Call it only if the turn had no start. Makes no request while the task is opening its turn. */
export async function checkLostTask(
  temporal: Client,
  records: TurnRecords,
  task: WorkflowExecutionDescription,
): Promise<LostTask | undefined> {
  if (task.historyLength <= OPENING_LENGTH || (await records.start.read()) !== undefined) return undefined;
  const state = await lastState(temporal, task.workflowId).catch(unlessNotFound);
  if (state?.plan === undefined) return undefined;
  const [start, sent] = await Promise.all([records.start.read(), records.message.read()]);
  if (start !== undefined) return undefined;
  const place = task.memo?.[TURN_MEMO] as TurnPlace | undefined;
  const isOwn =
    sent === undefined ||
    (place?.message ? place.message.hash === hashMessage(sent) : task.memo?.['goal'] === makeTurnGoal(sent));
  return { isRunning: isRunning(task), isOwn, key: place?.key };
}
