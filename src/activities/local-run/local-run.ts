/**
 * Runs a task in this process, for batch rows and `callTask`. It carries out the actions of
 * `core/engine/next-actions.ts`, as the workflow does.
 *
 * 1. The record has everything that decides the outcome. A new run on the same record continues the task.
 * 2. The run is blocked by an action that needs a person, a vote or another worker. Running attempts finish first.
 *    A wait blocks it only if nothing else runs.
 * 3. A pause or an interruption undoes nothing.
 */
import { CancelledFailure } from '@temporalio/common';
import type { Ending } from '../../core/engine/ending';
import { type Action, nextActions, findEnding } from '../../core/engine/next-actions';
import { assertNever } from '../../core/values/json';
import type { Step } from '../../core/task/plan';
import { isUnwinding, planStep, stepState } from '../../core/event-log/state';
import { LocalActions, type LocalRunOptions } from './local-actions';
import type { RunRecord } from './run-record';
import { Work } from './work';
import { isShielded, type StepAction } from '../../core/engine/step-action';
import { waitOverEvents } from '../../core/delegation/waits';
import { isApprovalFailure } from '../../core/task/approval';
import { TIMER_MAXIMUM } from '../../util/waiting';
import { entryKey } from '../../core/saga/compensation-stack';
import {
  EARLY_UNDO_PATIENCE,
  type EarlyUndo,
  earlyUndoTimer,
  listEarlyUndos,
  mayFailCaller,
} from '../../core/saga/early-undo';
import { findAskingUndo } from '../../core/saga/late-undos';
import { callerLimitTimer } from '../../core/task/human-input';

/** The end of a run. `blocked`: the action that this process cannot carry out. */
export type LocalOutcome = Ending | { readonly kind: 'blocked'; readonly action: Action };

export class LocalRun {
  private readonly actions: LocalActions;
  /** The id of the step of each work. */
  private readonly works = new Map<Work, string>();
  /** Ids of the steps that {@link works} run or undo. */
  private readonly running = new Set<string>();
  /** The times at which early undos become late, by the summary of their timer. */
  private undoDeadlines = new Map<string, number>();
  private blockedBy: Action | undefined;
  private paused: { readonly reason: unknown } | undefined;
  /** True if an action has thrown. The state then lacks its end, so it decides nothing. */
  private isBroken = false;
  private wake: () => void = () => undefined;

  constructor(
    private readonly log: RunRecord,
    private readonly options: LocalRunOptions,
  ) {
    this.actions = new LocalActions(
      log,
      options,
      (reason) => this.pause(reason),
      () => this.wake(),
    );
  }

  /** Runs the task until it ends or is blocked. Rejects with the reason of a pause. */
  async execute(): Promise<LocalOutcome> {
    const { log, running } = this;
    for (const step of log.state.plan?.steps ?? []) {
      // The last run ended during this step, for example in a crash.
      if (stepState(log.state, step.id).kind === 'scheduled') this.resume(step);
    }
    for (;;) {
      // Compensations that started together end before the next decision, as in the workflow.
      const isUndoing = this.works.size > 0 && isUnwinding(log.state);
      const { reassigns } = this.actions;
      const undos = this.listUndos();
      this.updateUndoDeadlines(undos);
      const next = isUndoing ? [] : nextActions(log.state, { running, reassigns }, undos);
      const [first] = next;
      if (this.options.retries === 'never') this.throwIfFailed(findEnding(first));
      if (first?.kind === 'end' && !this.isBroken) return first.ending;
      if (first?.kind === 'cancel') this.cancelSteps();
      else if (this.paused === undefined) this.carryOut(next);

      const mayAdvance = this.paused === undefined && this.blockedBy === undefined;
      const wait = mayAdvance ? earliestWait(next) : undefined;
      const goesForward = findEnding(first) === undefined && !isUndoing;
      const earliest = goesForward ? this.earliestDeadline() : undefined;
      const [timer, deadline = Infinity] = earliest ?? [];
      const waitLeft = (wait?.step.wait?.until ?? Infinity) - Date.now();
      const isTest = this.options.retries !== undefined;
      const isIdle = this.works.size === 0;
      const skipsWait = isTest && isIdle && waitLeft < Infinity;
      const isWaitOver = waitLeft <= 0 || skipsWait;
      const hasTimedOut = timer !== undefined && deadline <= Date.now();

      if (hasTimedOut) {
        this.undoDeadlines.delete(timer);
        this.actions.fireTimer(timer);
      } else if (wait !== undefined && isWaitOver) {
        log.record({ events: waitOverEvents(log.state, wait.step.id) });
      } else if (!isIdle) {
        // Running attempts finish first, even if the run is paused or blocked.
        await this.changed(Math.min(waitLeft, deadline - Date.now()));
      } else if (this.paused !== undefined) {
        throw this.paused.reason;
      } else {
        const action = this.blockedBy ?? wait;
        if (action !== undefined) return { kind: 'blocked', action };
      }
    }
  }

  private listUndos(): EarlyUndo[] {
    const { state } = this.log;
    if (isUnwinding(state)) return [];
    const undos = listEarlyUndos(state, this.actions.reassigns);
    // A test without `full` undoes nothing for a failure that is not caught.
    return this.options.retries === 'never' ? undos.filter((undo) => !mayFailCaller(state, undo)) : undos;
  }

  private updateUndoDeadlines(undos: readonly EarlyUndo[]): void {
    const timers = undos.filter(({ isLate }) => !isLate).map((undo) => earlyUndoTimer(undo));
    const fresh = Date.now() + EARLY_UNDO_PATIENCE;
    this.undoDeadlines = new Map(timers.map((timer) => [timer, this.undoDeadlines.get(timer) ?? fresh]));
  }

  /** Returns the summary and the time of the next timer: a caller's `scheduleToClose`, or the patience for an undo. */
  private earliestDeadline(): [string, number] | undefined {
    if (this.isBroken || this.paused !== undefined) return undefined;
    const ofCallers = [...this.actions.clocks.deadlines(this.log.state)].map(
      ([step, at]): [string, number] => [callerLimitTimer(step), at],
    );
    return [...ofCallers, ...this.undoDeadlines].sort(([, a], [, b]) => a - b)[0];
  }

  /** Resolves when a work has ended, or after `ms`. */
  private changed(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = ms < TIMER_MAXIMUM ? setTimeout(resolve, ms) : undefined;
      this.wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  /** Ends a test without `full` at the first failure that no caller has caught. */
  private throwIfFailed(ending: Ending | undefined): void {
    if (ending?.kind !== 'failed' || isApprovalFailure(ending.failure) || this.paused !== undefined) return;
    this.abandon();
    throw this.actions.errorOf(ending);
  }

  /** Cancels the task, which then undoes its steps. `why`: the event to record. */
  cancel(why: 'cancelRequested' | 'timeLimitReached' = 'cancelRequested'): void {
    this.log.record({ events: [{ type: why }] });
    this.wake();
  }

  /** Starts no further attempt. {@link execute} rejects with `reason` when the running attempts have ended. */
  pause(reason: unknown): void {
    this.paused ??= { reason };
    for (const work of this.works.keys()) work.stop();
  }

  /** Pauses the run and aborts its attempts. Pivots, later steps and compensations finish, unless `all` is true. */
  interrupt(reason: unknown, all: boolean): void {
    this.pause(reason);
    for (const work of this.works.keys()) if (all || !work.isShielded) work.abort(reason);
  }

  private carryOut(next: readonly Action[]): void {
    const last = next.at(-1);
    if (last?.kind === 'abandon') this.cancelSteps(last.steps);
    this.blockedBy =
      next.find((action) => !this.actions.isPossible(action)) ?? this.findWaitForLateUndo(next);
    if (this.blockedBy === undefined) for (const action of next) this.start(action);
    else for (const work of this.works.keys()) work.stop();
  }

  /** A row whose only work is a late undo continues as a task, because only a task can be in the inbox. */
  private findWaitForLateUndo(next: readonly Action[]): Action | undefined {
    const { state } = this.log;
    const undo = this.options.batch && findAskingUndo(state);
    if (undo === undefined) return undefined;
    const hasSteps = [...this.running].some((id) => planStep(state, id) !== undefined);
    const isIdle = !hasSteps && next.every(({ kind }) => kind === 'undoEarly' || kind === 'wait');
    return isIdle ? { kind: 'waitForUndo', steps: [undo.step] } : undefined;
  }

  private start(action: Action): void {
    const { actions } = this;
    switch (action.kind) {
      case 'start':
      case 'waitForBreaker':
        return this.spawn(action.step.id, isShielded(this.log.state, action.step), (work) =>
          actions.runStep(action.step, work),
        );
      case 'pass':
        return this.spawn(action.step.id, true, (work) => actions.pass(action.step, work));
      case 'wait':
      case 'abandon':
        return;
      case 'reassign':
        return this.spawn(action.step.id, false, (work) =>
          actions.reassign(action.step, action.failure, work),
        );
      case 'undo':
        for (const entry of action.entries)
          this.spawn(entry.step, true, (work) => actions.undo(entry, action.stop, work));
        return;
      case 'undoEarly':
        for (const entry of action.entries)
          this.spawn(entryKey(entry), true, (work) => actions.undoEarly(entry, action.work, work));
        return;
      case 'waitForAnswer':
      case 'waitForResolution':
      case 'waitForUndo':
      case 'cancel':
      case 'end':
        throw new Error(`A local run cannot start the action "${action.kind}"`);
      default:
        return assertNever(action);
    }
  }

  /** Continues a step that was running when the last run ended. */
  private resume(step: Step): void {
    if (!this.actions.hasAgentOf(step))
      this.log.record({ events: [{ type: 'stepHandedBack', step: step.id }] });
    else this.spawn(step.id, isShielded(this.log.state, step), (work) => this.actions.runStep(step, work));
  }

  /** Cancels the steps `only`. Default: all. */
  private cancelSteps(only?: readonly string[]): void {
    for (const [work, step] of this.works) {
      if (only?.includes(step) === false) continue;
      if (!work.isShielded) work.cancel(new CancelledFailure('CANCELLED'));
      // A pivot that only waits for its breaker has had no effect.
      else work.stop();
    }
  }

  private abandon(): void {
    for (const work of this.works.keys()) work.abort(new CancelledFailure('CANCELLED'));
    this.works.clear();
  }

  private spawn(step: string, shielded: boolean, run: (work: Work) => Promise<void>): void {
    const work = new Work(this.options.host, shielded, this.options.calls, this.options.confirmHost);
    if (this.paused !== undefined) work.stop();
    this.works.set(work, step);
    this.running.add(step);
    const ended = (): void => {
      this.works.delete(work);
      this.running.delete(step);
      this.wake();
    };
    run(work).then(ended, (error: unknown) => {
      this.isBroken = true;
      this.pause(error);
      // A test gets the first error at once, also if another agent ignores its signal.
      if (this.options.retries === 'never') this.abandon();
      ended();
    });
  }
}

function earliestWait(actions: readonly Action[]): StepAction | undefined {
  const until = ({ step }: StepAction): number => step.wait?.until ?? Number.MAX_VALUE;
  return actions.filter((action) => action.kind === 'wait').sort((a, b) => until(a) - until(b))[0];
}
