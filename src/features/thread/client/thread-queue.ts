/** The client's calls to the workflow of a thread. */
import { type Client, WithStartWorkflowOperation, WorkflowUpdateFailedError } from '@temporalio/client';
import { failureInfo } from '../../../core/failure-info';
import { DEQUEUE_SIGNAL, ENQUEUE_UPDATE, THREAD_MEMO, THREAD_WORKFLOW, taskQueue } from '../../../core/names';
import { type NewTurn, type ThreadMemo, type ThreadStart, threadWorkflowId } from '../../../core/thread/turn';
import {
  GRPC_STATUS,
  hasStatus,
  isNotFound,
  isRefusedForNow,
  unlessNotFound,
} from '../../../client/connection/grpc-status';
import { WORKER_TIME_LIMIT, noAnswerError } from '../../../client/deployment/no-worker';
import { refusedUpdate } from '../../../client/task/refused-update';
import { omitUndefined } from '../../../core/omit-undefined';
import { callerSpan } from '../../../client/caller-span';
import { pause, pollFor } from '../../../util/waiting';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { endFinishedHold } from '../../deletion/client/hold';

const TRIES_MAXIMUM = 5;
/** Time in ms until a message is sent again, after workflow tasks of the thread have timed out. */
const RETRY_INTERVAL = 1000;
const DELETION_CHECK_INTERVAL = 250;

export class ThreadQueue {
  readonly workflowId: string;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    private readonly key: string,
  ) {
    this.workflowId = threadWorkflowId(cadre, key);
  }

  /** Returns the queued turns, including withdrawn and repeated ones. `isHeld`: by a deletion. Needs no worker. */
  async read(): Promise<ThreadMemo & { readonly isHeld: boolean }> {
    const found = await this.client.workflow.getHandle(this.workflowId).describe().catch(unlessNotFound);
    const { ended = 0, turns = [], denied } = (found?.memo?.[THREAD_MEMO] ?? {}) as Partial<ThreadMemo>;
    // The run may continue as new while the server describes it.
    const isOpen = found?.status.name === 'RUNNING' || found?.status.name === 'CONTINUED_AS_NEW';
    if (!isOpen) return { ended, turns: [], isHeld: false };
    return { ended, turns, ...omitUndefined({ denied }), isHeld: found.type !== THREAD_WORKFLOW };
  }

  /** Like {@link read}, but first waits up to 30 s for a deletion, which would remove the files of a new message. */
  readAfterDeletion(artifacts: ArtifactStore): Promise<ThreadMemo> {
    const options = { interval: DELETION_CHECK_INTERVAL, timeLimit: WORKER_TIME_LIMIT };
    return pollFor(
      async () => {
        const queued = await this.read();
        if (queued.isHeld) await endFinishedHold(this.client, this.cadre, artifacts, this.workflowId);
        return queued;
      },
      ({ isHeld }) => !isHeld,
      options,
    );
  }

  /** Adds a turn, and starts the workflow if the thread is idle. Throws MessageRefused, NoWorker. */
  async add(turn: NewTurn, ended: number): Promise<void> {
    const message = { ...turn, ...omitUndefined({ caller: callerSpan() }) };
    const deadline = Date.now() + WORKER_TIME_LIMIT;
    for (let ends = 0; ; ) {
      try {
        return await this.client.withDeadline(deadline, () => this.updateWithStart(message, ended));
      } catch (error) {
        if (hasJustEnded(error) && (ends += 1) < TRIES_MAXIMUM) continue;
        if (isRefusedForNow(error) && Date.now() < deadline) {
          await pause(RETRY_INTERVAL, undefined);
          continue;
        }
        if (Date.now() < deadline && !hasStatus(error, GRPC_STATUS.deadlineExceeded))
          throw refusedUpdate(error) ?? error;
        const hint =
          '. The turn may still run when a worker starts, so repeat the message only with the same `id`';
        throw await noAnswerError(error, this.client, 'the thread', hint);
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
