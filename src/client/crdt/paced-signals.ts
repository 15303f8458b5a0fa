/**
 * Flow control for signals. The server buffers signals that arrive during a workflow task. If it has buffered more than 100, it
 * fails the task, and the workflow makes no progress while signals keep arriving.
 *
 * 1. After a burst of signals, the next one waits until the workflow has no workflow task in progress.
 * 2. Signals to a workflow without a worker do not wait: the server does not buffer them.
 */
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { pollUntil } from '../../util/waiting';

/**
 * Number of signals that one process sends to a workflow before it checks for a workflow task in progress.
 */
const BURST = 10;
/** Pause between two checks, in ms. */
const INTERVAL = 20;

const { PENDING_WORKFLOW_TASK_STATE_STARTED: STARTED } = temporal.api.enums.v1.PendingWorkflowTaskState;

interface Receiver {
  /** Number of signals left in this burst. */
  left: number;
  readonly sending: Set<Promise<void>>;
  /** Resolves when the next burst can begin. */
  ready?: Promise<void> | undefined;
}

export class PacedSignals {
  private readonly receivers = new Map<string, Receiver>();

  constructor(private readonly client: Client) {}

  /** Calls `signal`, which sends one signal to `workflowId`, as soon as the workflow can take it. Rejects if `signal` does. */
  async send(workflowId: string, signal: () => Promise<void>): Promise<void> {
    const receiver = this.receiver(workflowId);
    while (receiver.left === 0) await (receiver.ready ??= this.nextBurst(workflowId, receiver));
    receiver.left -= 1;
    const sending = signal();
    receiver.sending.add(sending);
    try {
      await sending;
    } finally {
      receiver.sending.delete(sending);
    }
  }

  private receiver(workflowId: string): Receiver {
    const known = this.receivers.get(workflowId);
    if (known !== undefined) return known;
    const receiver: Receiver = { left: BURST, sending: new Set() };
    this.receivers.set(workflowId, receiver);
    return receiver;
  }

  private async nextBurst(workflowId: string, receiver: Receiver): Promise<void> {
    await Promise.allSettled(receiver.sending);
    await pollUntil(async () => !(await this.isBusy(workflowId)), { interval: INTERVAL });
    receiver.left = BURST;
    receiver.ready = undefined;
  }

  /** False if the server does not answer or has no such workflow: the next signal reports that. */
  private async isBusy(workflowId: string): Promise<boolean> {
    try {
      const { raw } = await this.client.workflow.getHandle(workflowId).describe();
      return raw.pendingWorkflowTask?.state === STARTED;
    } catch {
      return false;
    }
  }
}
