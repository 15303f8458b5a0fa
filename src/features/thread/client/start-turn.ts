/** Starts the task of a thread's first unfinished turn. Clients and workers may do so at once: Temporal accepts one start. */
import { WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { startTaskWorkflow } from '../../../client/task/start-workflow';
import { TASK_WORKFLOW, TURN_MEMO, taskQueue } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { fairnessOf } from '../../../core/task/task-scope';
import { traceMemo } from '../../../core/tracing/task-trace';
import type { SentText, ThreadState } from '../../../core/thread/records';
import type { QueuedTurn } from '../../../core/thread/turn';
import { type ClaimId, type TurnPlace, hashMessage } from '../../../core/thread/turn-task';
import { TurnRecords } from '../../../storage/thread/thread-store';
import type { ThreadClient } from './thread-client';
import { readHold } from './thread-hold';
import { makeTurnInput } from './turn-input';

export interface NextTurn {
  readonly key: string;
  readonly claim: ClaimId;
  readonly request: QueuedTurn;
  readonly sent: SentText;
  /** The state of the thread after all earlier turns. */
  readonly state: ThreadState;
  /** The `performance.now()` at which the caller has found no deletion. */
  readonly checkedAt: number;
}

/** Time in ms after its check within which a start needs no second one. A deletion waits longer than this for it. */
export const PROMPT_START = 1000;

/** Returns the id of the run, or undefined if the task exists already. */
export async function startTurn(
  client: ThreadClient,
  { key, claim, request, sent, state, checkedAt }: NextTurn,
): Promise<string | undefined> {
  const input = await makeTurnInput(client, { ...request, key }, sent, state);
  const message = { hash: hashMessage(sent), at: sent.at ?? 0 };
  const place: TurnPlace = { key, turn: request.turn, epoch: claim.epoch, number: claim.number, message };
  try {
    const { firstExecutionRunId } = await startTaskWorkflow(
      client.temporal,
      TASK_WORKFLOW,
      {
        workflowId: request.turn,
        taskQueue: taskQueue(client.cadre),
        args: [input],
        memo: { goal: input.goal, [TURN_MEMO]: place, ...traceMemo(request.caller) },
        staticSummary: input.goal,
        ...fairnessOf(input),
      },
      omitUndefined({ thread: sent.thread, owner: sent.owner }),
    );
    if (performance.now() - checkedAt > PROMPT_START)
      await removeIfDeleted(client, place, firstExecutionRunId);
    return firstExecutionRunId;
  } catch (error) {
    if (error instanceof WorkflowExecutionAlreadyStartedError) return undefined;
    throw error;
  }
}

/** A deletion may have missed a slow start, whose history has the user's text. */
async function removeIfDeleted(client: ThreadClient, { key, turn }: TurnPlace, runId: string): Promise<void> {
  const { temporal, artifacts } = client;
  const records = new TurnRecords(artifacts, turn);
  const { isHeld } = await readHold(client, key);
  const isWithdrawn = isHeld && (await records.start.read())?.kind === 'withdrawn';
  if (!isWithdrawn && (await records.message.read()) !== undefined) return;
  const request = { namespace: temporal.options.namespace, workflowExecution: { workflowId: turn, runId } };
  await temporal.workflowService.deleteWorkflowExecution(request).catch(unlessNotFound);
}
