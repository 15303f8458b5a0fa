/**
 * Begins and ends the turn of a thread, in the task that answers it.
 *
 * The transcript gets the outcome before the workflow ends. A workflow task that fails runs again with the events that
 * have arrived since, and must then reach the same outcome:
 *
 * 1. An answer that is in the history before a cancellation completes the turn.
 * 2. Any other outcome, and an answer that may come from a local agent, first waits for the next workflow task.
 *    A dismissal waits too, because its update is lost if its workflow task fails.
 *
 * A stopped turn leaves its thread early if its undo needs a person or takes long.
 * The thread then tracks the remaining compensations, as it does after an edit.
 */
import { ApplicationFailure } from '@temporalio/common';
import {
  CancellationScope,
  condition,
  isCancellation,
  proxyLocalActivities,
  sleep,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import { backoff } from '../../core/time/backoff';
import { failureInfo } from '../../core/errors/failure-info';
import { DENIED_MEMO, LEFT_THREAD_MEMO, TURN_MEMO } from '../../core/naming/names';
import type { TaskEvent } from '../../core/event-log/event';
import { evolve } from '../../core/event-log/fold';
import type { TaskInput } from '../../core/task/input';
import { stepState } from '../../core/event-log/state';
import { isDismissed } from '../../core/thread/dismissal';
import { ANSWER_STEP, UNDO_CHECK_INTERVALS, UNDO_WAIT } from '../../core/thread/turn';
import type { TurnInput, TurnPlace, TurnTaskActivities } from '../../core/thread/turn-task';
import { inOrder } from '../local-order';
import { patched } from '../patches';
import { reportUndo } from '../saga/notify-thread';
import { UNTIL_STORED, untilPermitted } from '../until-permitted';
import type { TaskRecord } from '../event-log/task-record';

const activities = proxyLocalActivities<TurnTaskActivities>(UNTIL_STORED);

export class TurnTask {
  /** True if the turn has left the thread without an entry, so no hook reports it. */
  isWithdrawn = false;
  private denied: string | undefined;
  /** True if the transcript got the turn before the end of its undo. */
  private hasLeft = false;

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

  /** Waits for `undo`, and meanwhile lets the thread continue if necessary. `reason`: the error that ends the task. */
  watchUndo(undo: Promise<void>, reason: unknown): Promise<void> {
    const { stack = [] } = this.task.state;
    if (stack.length === 0 || !patched('stopped-turn-leaves')) return undo;
    const workflow = CancellationScope.current();
    return CancellationScope.nonCancellable(async () => {
      if (await this.isStuckAfterStop(undo, workflow)) await this.leave(reason);
      await undo;
    });
  }

  /** Call it after the last event of the task. */
  async close(): Promise<void> {
    const state = this.task.snapshot();
    if (this.hasLeft) {
      const { compensations = [] } = state;
      return this.call(() => reportUndo({ turn: this.place.turn, compensations }));
    }
    const isInHistory =
      state.phase.kind === 'completed' &&
      !isDismissed(state) &&
      !Object.values(state.policies).some(({ local }) => local);
    if (!isInHistory && !this.isWithdrawn)
      await CancellationScope.nonCancellable(() => sleep(1, { summary: 'record the outcome' }));
    await this.call(() => activities.cadreCloseTurn(this.place, state));
  }

  /** Resolves to false if `undo` ends first. */
  private async isStuckAfterStop(undo: Promise<void>, workflow: CancellationScope): Promise<boolean> {
    let hasEnded = false;
    const markEnded = (): void => {
      hasEnded = true;
    };
    undo.then(markEnded, markEnded);
    // A user may also stop a turn that has failed and is being undone. The state ignores that request.
    await condition(() => hasEnded || workflow.consideredCancelled);
    if (hasEnded) return false;
    await condition(() => hasEnded || this.task.state.phase.kind === 'needsAttention', UNDO_WAIT);
    return !hasEnded;
  }

  /** Adds the turn to the transcript, with the outcome that its task will have. */
  private async leave(reason: unknown): Promise<void> {
    this.hasLeft = true;
    upsertMemo({ [LEFT_THREAD_MEMO]: true });
    await sleep(1, { summary: 'record the outcome' });
    // The undo is reported first, so that the next turn cannot miss it.
    await inOrder(reportUndo({ turn: this.place.turn, compensations: [], isStart: true }));
    const end: TaskEvent = isCancellation(reason)
      ? { type: 'taskCancelled' }
      : { type: 'taskFailed', failure: failureInfo(reason) };
    const state = evolve(this.task.snapshot(), end);
    await this.call(() => inOrder(activities.cadreCloseTurn(this.place, state)));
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
