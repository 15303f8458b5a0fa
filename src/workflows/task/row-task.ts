/**
 * The link between the task of a row and its batch.
 *
 * 1. The row starts with a slot of the batch. After a wait for a person, no step starts without a new slot.
 * 2. If the batch stops or its budget is used up, the task ends without undoing anything, and the batch keeps
 *    the row. A row that is past its pivot or is being undone continues to its end.
 */
import {
  CancellationScope,
  condition,
  getExternalWorkflowHandle,
  isCancellation,
  setHandler,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import { NEEDS_SLOT_MEMO, WAITS_MEMO } from '../../core/naming/names';
import { type RowAddress, mustComplete } from '../../core/event-log/state';
import type { HumanInput } from './human-input';
import { batchStoppedSignal, rowChangedSignal, slotGrantedSignal } from '../messages';
import type { TaskRecord } from '../event-log/task-record';
import { rowTaskId } from '../../core/task/rows';

export class RowTask {
  /** Number of waits for a person that had ended when the row last got a slot. */
  private grantedAfter = 0;
  private isStopped = false;
  /** Number of open waits for a timer or a message. */
  private waits = 0;

  /** `forward`: the scope of all work except the compensations. */
  constructor(
    private readonly address: RowAddress,
    private readonly task: TaskRecord,
    private readonly humanInput: HumanInput,
    private readonly forward: CancellationScope,
  ) {
    setHandler(slotGrantedSignal, () => void (this.grantedAfter = humanInput.waitsEnded), {
      description: 'Lets the row continue after it has waited for a person',
    });
    setHandler(batchStoppedSignal, () => this.stop(), {
      description: 'Returns the row to its batch, without undoing it',
    });
  }

  /** Waits for a slot of the batch. Returns undefined if the row has one. */
  slot(): Promise<void> | undefined {
    if (this.hasSlot()) return undefined;
    const request = (): Promise<void> => this.requestSlot();
    return mustComplete(this.task.state) ? CancellationScope.nonCancellable(request) : request();
  }

  /** Lets the batch give the slot to another row during `wait`, unless an activity runs. */
  async withoutSlot(wait: Promise<void>): Promise<void> {
    if ((this.waits += 1) === 1) upsertMemo({ [WAITS_MEMO]: true });
    try {
      await wait;
    } finally {
      this.humanInput.waitsEnded += 1;
      if ((this.waits -= 1) === 0) upsertMemo({ [WAITS_MEMO]: null });
    }
  }

  /** Returns true if `error` only means that the batch stops. */
  returnsToBatch(error: unknown): boolean {
    if (this.task.state.cancellation !== undefined) return false;
    return isCancellation(error) ? this.isStopped : failureInfo(error).type === 'BudgetReached';
  }

  /** Notifies the batch, and returns the error with which the task ends. */
  async returnToBatch(): Promise<CadreError> {
    if (!this.isStopped) await this.notify();
    return new CadreError('BatchStopped', `The batch ${this.address.batch} has stopped. It keeps the row`);
  }

  /** Notifies the batch of the end of the task, unless the batch has watched the task all along. */
  reportEnd(): Promise<void> | undefined {
    const { workflowId, continuedFromExecutionRunId } = workflowInfo();
    const { batch, row } = this.address;
    const isFirstRun = workflowId === rowTaskId(batch, row) && continuedFromExecutionRunId === undefined;
    return isFirstRun && this.humanInput.waitsEnded === 0 ? undefined : this.notify();
  }

  private hasSlot(): boolean {
    return this.isStopped || this.grantedAfter === this.humanInput.waitsEnded;
  }

  private async requestSlot(): Promise<void> {
    upsertMemo({ [NEEDS_SLOT_MEMO]: true });
    try {
      await this.notify();
      await condition(() => this.hasSlot());
    } finally {
      upsertMemo({ [NEEDS_SLOT_MEMO]: null });
    }
  }

  private async notify(): Promise<void> {
    const batch = getExternalWorkflowHandle(this.address.batch);
    // The signal fails if the batch does not run.
    await CancellationScope.nonCancellable(() => batch.signal(rowChangedSignal, this.address)).catch(() =>
      this.stop(),
    );
  }

  private stop(): void {
    this.isStopped = true;
    this.forward.cancel();
  }
}
