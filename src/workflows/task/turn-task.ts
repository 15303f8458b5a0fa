/**
 * Begins and ends the turn of a thread, in the task that answers it.
 *
 * The transcript gets the outcome before the workflow ends. A workflow task that fails runs again with the events that
 * have arrived since, and must then reach the same outcome:
 *
 * 1. An answer that is in the history before a cancellation completes the turn.
 * 2. Any other outcome, and an answer that may come from a local agent, first waits for the next workflow task.
 */
import { ApplicationFailure } from '@temporalio/common';
import {
  CancellationScope,
  proxyLocalActivities,
  sleep,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import { backoff } from '../../core/backoff';
import { DENIED_MEMO, TURN_MEMO } from '../../core/names';
import type { TaskInput } from '../../core/task/input';
import { stepState } from '../../core/task/state';
import { ANSWER_STEP, UNDO_CHECK_INTERVALS } from '../../core/thread/turn';
import type { TurnInput, TurnPlace, TurnTaskActivities } from '../../core/thread/turn-task';
import { UNTIL_STORED, untilPermitted } from '../until-permitted';
import type { TaskRecord } from './task-record';

const activities = proxyLocalActivities<TurnTaskActivities>(UNTIL_STORED);

export class TurnTask {
  /** True if the turn has left the thread without an entry, so no hook reports it. */
  isWithdrawn = false;
  private denied: string | undefined;

  private constructor(
    private readonly task: TaskRecord,
    private readonly place: TurnPlace,
  ) {}

  /** Returns undefined for other tasks. */
  static of(task: TaskRecord): TurnTask | undefined {
    const place = workflowInfo().memo?.[TURN_MEMO] as TurnPlace | undefined;
    return place && new TurnTask(task, place);
  }

  /** Returns the plan. Throws if the message was withdrawn or refused. */
  async open(input: TurnInput): Promise<Pick<TaskInput, 'plan'>> {
    this.isWithdrawn = true;
    const open = (): ReturnType<TurnTaskActivities['cadreOpenTurn']> =>
      this.call(() => activities.cadreOpenTurn(this.place, input));
    let opening = await open();
    for (let checks = 1; opening === 'waits'; checks += 1) {
      await sleep(backoff(checks, ...UNDO_CHECK_INTERVALS), { summary: 'undo of the replaced turn' });
      opening = await open();
    }
    if ('refusal' in opening)
      throw ApplicationFailure.nonRetryable(opening.refusal.message, opening.refusal.type);
    this.isWithdrawn = false;
    return opening;
  }

  /** Returns true if a cancellation came after the answer. A workflow cannot see that order within one activation. */
  async isCancelledTooLate(): Promise<boolean> {
    const { state } = this.task;
    if (!state.defined || !state.cancellation || stepState(state, ANSWER_STEP).kind !== 'completed')
      return false;
    return this.call(() => activities.cadreCheckAnswer(this.place));
  }

  /** Call it after the last event of the task. */
  async close(): Promise<void> {
    const state = this.task.snapshot();
    const isInHistory =
      state.phase.kind === 'completed' && !Object.values(state.policies).some(({ local }) => local);
    if (!isInHistory && !this.isWithdrawn)
      await CancellationScope.nonCancellable(() => sleep(1, { summary: 'record the outcome' }));
    await this.call(() => activities.cadreCloseTurn(this.place, state));
  }

  private call<Result>(activity: () => Promise<Result>): Promise<Result> {
    return CancellationScope.nonCancellable(() =>
      untilPermitted(activity, (cause) => this.showDenied(cause)),
    );
  }

  private showDenied(cause: string | undefined): void {
    if (cause !== this.denied) upsertMemo({ [DENIED_MEMO]: cause ?? null });
    this.denied = cause;
  }
}
