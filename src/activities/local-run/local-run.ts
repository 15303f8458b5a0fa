/**
 * Runs a task in this process, for batch rows and `callTask`. It carries out the actions of
 * `core/engine/next-actions.ts`, as the workflow does.
 *
 * 1. The record has everything that decides the outcome. A new run on the same record continues the task.
 * 2. The run is blocked by an action that needs a person, a vote or another worker. Running attempts finish first.
 * 3. A pause or an interruption undoes nothing.
 */
import { CancelledFailure } from '@temporalio/common';
import type { Ending } from '../../core/engine/ending';
import { type Action, nextActions } from '../../core/engine/next-actions';
import { assertNever } from '../../core/json';
import type { Step } from '../../core/task/plan';
import { isUnwinding, pivotPassed, stepState } from '../../core/task/state';
import { LocalActions, type LocalRunOptions } from './local-actions';
import type { RunRecord } from './run-record';
import { Work } from './work';

/** The end of a run. `blocked`: the action that this process cannot carry out. */
export type LocalOutcome = Ending | { readonly kind: 'blocked'; readonly action: Action };

export class LocalRun {
  private readonly actions: LocalActions;
  private readonly works = new Set<Work>();
  /** Ids of the steps that {@link works} run or undo. */
  private readonly running = new Set<string>();
  private blockedBy: Action | undefined;
  private paused: { readonly reason: unknown } | undefined;
  /** True if an action has thrown. The state then lacks its end, so it decides nothing. */
  private isBroken = false;
  private wake: () => void = () => undefined;

  constructor(
    private readonly log: RunRecord,
    private readonly options: LocalRunOptions,
  ) {
    this.actions = new LocalActions(log, options, (reason) => this.pause(reason));
  }

  /** Runs the task until it ends or is blocked. Rejects with the reason of a pause. */
  async execute(): Promise<LocalOutcome> {
    const { log, running } = this;
    const reassigns = this.options.team.reassigns(log.state);
    for (const step of log.state.plan?.steps ?? []) {
      if (stepState(log.state, step.id).kind === 'scheduled') this.resume(step);
    }
    for (;;) {
      // Compensations that started together end before the next decision, as in the workflow.
      const isUndoing = this.works.size > 0 && isUnwinding(log.state);
      const next = isUndoing ? [] : nextActions(log.state, { running, reassigns });
      const [first] = next;
      if (first?.kind === 'end' && !this.isBroken) return first.ending;
      if (first?.kind === 'cancel') this.cancelSteps();
      else if (this.paused === undefined) this.carryOut(next);
      if (this.works.size > 0) await new Promise<void>((resolve) => (this.wake = resolve));
      else if (this.paused !== undefined) throw this.paused.reason;
      else if (this.blockedBy !== undefined) return { kind: 'blocked', action: this.blockedBy };
    }
  }

  /** Cancels the task, which then undoes its steps. `why`: the event to record. */
  cancel(why: 'cancelRequested' | 'timeLimitReached' = 'cancelRequested'): void {
    this.log.record({ events: [{ type: why }] });
    this.wake();
  }

  /** Starts no further attempt. {@link execute} rejects with `reason` when the running attempts have ended. */
  pause(reason: unknown): void {
    this.paused ??= { reason };
    for (const work of this.works) work.stop();
  }

  /** Pauses the run and aborts its attempts. Pivots, later steps and compensations finish, unless `all` is true. */
  interrupt(reason: unknown, all: boolean): void {
    this.pause(reason);
    for (const work of this.works) if (all || !work.isShielded) work.abort(reason);
  }

  private carryOut(next: readonly Action[]): void {
    this.blockedBy = next.find((action) => !this.actions.isPossible(action));
    if (this.blockedBy === undefined) for (const action of next) this.start(action);
    else for (const work of this.works) work.stop();
  }

  private start(action: Action): void {
    const { actions } = this;
    switch (action.kind) {
      case 'start':
      case 'waitForBreaker':
        return this.spawn(action.step.id, this.isShielded(action.step), (work) =>
          actions.runStep(action.step, work),
        );
      case 'reassign':
        return this.spawn(action.step.id, false, (work) =>
          actions.reassign(action.step, action.failure, work),
        );
      case 'undo':
        for (const entry of action.entries)
          this.spawn(entry.step, true, (work) => actions.undo(entry, action.stop, work));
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
    else this.spawn(step.id, this.isShielded(step), (work) => this.actions.runStep(step, work));
  }

  private isShielded({ kind }: Step): boolean {
    return kind === 'pivot' || pivotPassed(this.log.state);
  }

  private cancelSteps(): void {
    for (const work of this.works) {
      if (!work.isShielded) work.cancel(new CancelledFailure('CANCELLED'));
      // A pivot that only waits for its breaker has had no effect.
      else work.stop();
    }
  }

  private abandon(): void {
    for (const work of this.works) work.abort(new CancelledFailure('CANCELLED'));
    this.works.clear();
  }

  private spawn(step: string, isShielded: boolean, run: (work: Work) => Promise<void>): void {
    const work = new Work(this.options.host, isShielded);
    if (this.paused !== undefined) work.stop();
    this.works.add(work);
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
