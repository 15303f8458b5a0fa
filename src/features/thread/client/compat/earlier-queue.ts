/** The calls to the workflow `cadreThread`, which earlier releases start. */
import {
  type Client,
  type WorkflowExecutionDescription,
  WithStartWorkflowOperation,
  WorkflowUpdateFailedError,
} from '@temporalio/client';
import { failureInfo } from '../../../../core/errors/failure-info';
import {
  DEQUEUE_SIGNAL,
  ENQUEUE_UPDATE,
  THREAD_MEMO,
  THREAD_WORKFLOW,
  taskQueue,
} from '../../../../core/naming/names';
import {
  type NewTurn,
  type ThreadMemo,
  type ThreadStart,
  threadWorkflowId,
} from '../../../../core/thread/turn';
import { isNotFound, unlessNotFound } from '../../../../client/connection/grpc-status';
import { refusedUpdate } from '../../../../client/task/refused-update';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { callerSpan } from '../../../../client/caller-span';
import { isRunning } from '../thread-client';
import { waitForWorker } from '../wait-for-worker';

const TRIES_MAXIMUM = 5;

export class EarlierQueue {
  private readonly workflowId: string;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    private readonly key: string,
  ) {
    this.workflowId = threadWorkflowId(cadre, key);
  }

  /** Returns the queued turns, including withdrawn and repeated ones. */
  parseMemo(found: WorkflowExecutionDescription | undefined): ThreadMemo {
    const { ended = 0, turns = [], denied } = (found?.memo?.[THREAD_MEMO] ?? {}) as Partial<ThreadMemo>;
    if (found === undefined || !isRunning(found)) return { ended, turns: [] };
    return { ended, turns, ...omitUndefined({ denied }) };
  }

  /** Adds a turn, and starts the workflow if the thread is idle. Throws MessageRefused, NoWorker. */
  async add(turn: NewTurn, ended: number): Promise<undefined> {
    const message = { ...turn, ...omitUndefined({ caller: callerSpan() }) };
    for (let tries = 1; ; tries += 1) {
      try {
        await waitForWorker(this.client, () => this.updateWithStart(message, ended));
        return undefined;
      } catch (error) {
        if (!hasJustEnded(error) || tries >= TRIES_MAXIMUM) throw refusedUpdate(error) ?? error;
      }
    }
  }

  /** Frees the place of a withdrawn turn. */
  async remove(turn: string): Promise<void> {
    await this.client.workflow.getHandle(this.workflowId).signal(DEQUEUE_SIGNAL, turn).catch(unlessNotFound);
  }

  private updateWithStart(message: NewTurn, ended: number): Promise<void> {
    const { onlyAfter: _others, ...queued } = message;
    // A new run has the message in its input, so it cannot end before the update arrives.
    const start = new WithStartWorkflowOperation(THREAD_WORKFLOW, {
      workflowId: this.workflowId,
      taskQueue: taskQueue(this.cadre),
      args: [{ key: this.key, ended, queue: [queued] } satisfies ThreadStart],
      workflowIdConflictPolicy: 'USE_EXISTING',
      workflowIdReusePolicy: 'ALLOW_DUPLICATE',
      workflowTaskTimeout: '3s',
      memo: { [THREAD_MEMO]: { ended, turns: [message.turn] } satisfies ThreadMemo },
    });
    return this.client.workflow.executeUpdateWithStart<never, void, [NewTurn]>(ENQUEUE_UPDATE, {
      args: [message],
      startWorkflowOperation: start as WithStartWorkflowOperation<never>,
    });
  }
}

/** Returns true if the run ended between the arrival of the update and its delivery. */
function hasJustEnded(error: unknown): boolean {
  return error instanceof WorkflowUpdateFailedError
    ? failureInfo(error.cause).type === 'AcceptedUpdateCompletedWorkflow'
    : isNotFound(error);
}
