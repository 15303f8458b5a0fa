/** Starts the task of a thread's first unfinished turn. Clients and workers may do so at once: Temporal accepts one start. */
import { WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { startTaskWorkflow } from '../../../client/task/start-workflow';
import { TASK_WORKFLOW, TURN_MEMO, taskQueue } from '../../../core/names';
import { omitUndefined } from '../../../core/omit-undefined';
import { fairnessOf } from '../../../core/task-scope';
import { traceMemo } from '../../../core/task-trace';
import type { SentText, ThreadState } from '../../../core/thread/records';
import type { QueuedTurn } from '../../../core/thread/turn';
import type { ClaimId, TurnPlace } from '../../../core/thread/turn-task';
import type { ThreadClient } from './thread-client';
import { makeTurnInput } from './turn-input';

export interface NextTurn {
  readonly key: string;
  readonly claim: ClaimId;
  readonly request: QueuedTurn;
  readonly sent: SentText;
  /** The state of the thread after all earlier turns. */
  readonly state: ThreadState;
}

/** Returns the id of the run, or undefined if the task exists already. */
export async function startTurn(
  client: ThreadClient,
  { key, claim, request, sent, state }: NextTurn,
): Promise<string | undefined> {
  const input = await makeTurnInput(client, { ...request, key }, sent, state);
  const place: TurnPlace = { key, turn: request.turn, epoch: claim.epoch, number: claim.number };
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
    return firstExecutionRunId;
  } catch (error) {
    if (error instanceof WorkflowExecutionAlreadyStartedError) return undefined;
    throw error;
  }
}
