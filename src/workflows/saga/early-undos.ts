/** Runs the undos of `core/saga/early-undo.ts` next to the steps of a workflow. Cancellations do not stop them. */
import { CancellationScope, condition, sleep } from '@temporalio/workflow';
import type { HandedBack } from '../../core/attempt/handed-back';
import { discardReason, stopOf } from '../../core/engine/ending';
import { type TaskState, isUnwinding } from '../../core/event-log/state';
import type { FailureInfo } from '../../core/errors/failures';
import { type StackEntry, entryKey, findCompensation, sameEntry } from '../../core/saga/compensation-stack';
import { findAskingUndo } from '../../core/saga/late-undos';
import { mayWrite } from '../../core/task/may-write';
import { TimedUndos } from './timed-undos';
import {
  EARLY_UNDO_PATIENCE,
  type EarlyUndo,
  type LateUndoRule,
  earlyUndoReason,
  earlyUndoTimer,
  listEarlyUndos,
  waitsForUndo,
} from '../../core/saga/early-undo';
import { timerEvents } from '../../core/task/human-input';
import type { Step } from '../../core/task/plan';
import type { TaskRecord } from '../event-log/task-record';
import { patched } from '../patches';
import type { HumanInput } from '../task/human-input';
import { COMPENSATIONS_IN_FLIGHT, type InputOfUndoing, retryOnTimer, undoEntry } from './unwinding';
import { undoLimit } from '../../core/saga/saga-resume';

export class EarlyUndos {
  /** The first failed work of a run decides, so a run without any records no patch marker. */
  private mode: 'undecided' | 'on' | 'off' = 'undecided';
  private rule: LateUndoRule = 'holdsWrites';
  /** True while {@link showLateUndos} runs. */
  private showsLateUndos = false;
  /** The undos of the last state. Each waiting step reads them in each workflow task. */
  private known: { readonly state: TaskState; readonly undos: readonly EarlyUndo[] } | undefined;
  /** The unfinished steps after which workflow code has asked for another step. */
  private readonly givenUp = new Set<string>();
  /** The timers after which undos are late, by summary. */
  private readonly timers = new Map<string, CancellationScope>();
  /** The failed compensations that wait for a person, by `entryKey`. */
  private readonly asked = new Set<string>();
  private readonly handedBack = new Map<string, HandedBack>();

  constructor(
    private readonly task: TaskRecord,
    private readonly humanInput: HumanInput,
    private readonly reassigns: boolean,
    private readonly inputOf?: InputOfUndoing,
  ) {}

  /** Starts the compensations, timers and questions that are due. */
  advance(): void {
    if (this.mode === 'undecided' && this.list().length > 0) {
      this.mode = patched('undoes-early') ? 'on' : 'off';
      if (this.mode === 'on' && !patched('late-undos-hold-writes')) this.rule = 'holdsName';
    }
    const undos = this.list().length === 0 || this.isTaskStopping() ? [] : this.list();
    this.updateTimers(undos);
    if (!this.isOverruled) for (const undo of undos) for (const entry of undo.next) this.start(undo, entry);
    for (const one of this.task.state.compensations ?? [])
      if (one.early && one.kind === 'failed') this.ask(one);
    if (this.mayAsk() && !this.showsLateUndos)
      void CancellationScope.nonCancellable(() => this.showLateUndos());
  }

  /** Marks steps of workflow code as failed work, because that code is about to start another step. */
  giveUp(steps: readonly Step[]): void {
    for (const { id } of steps) this.givenUp.add(id);
    this.known = undefined;
  }

  /** Returns true if the next attempt of `step` must wait. Call {@link advance} first. */
  holds(step: Step): boolean {
    const { state } = this.task;
    return waitsForUndo(state, step, this.list(), this.rule) || (this.isOverruled && mayWrite(state, step));
  }

  /** Returns true if an attempt of `step` that starts now must end before its first write. */
  holdsWritesOf(step: Step): boolean {
    const late = this.list().filter(({ isLate }) => isLate);
    return this.rule === 'holdsWrites' && waitsForUndo(this.task.state, step, late, 'holdsWriters');
  }

  /** Returns true if failed work is not undone yet. */
  get isOpen(): boolean {
    return this.mode === 'on' && (this.list().length > 0 || this.isOverruled);
  }

  /** Resolves when all failed work is undone, or a person has skipped it. */
  finished(): Promise<void> {
    this.advance();
    return condition(() => !this.isOpen);
  }

  /** Starts no further compensation. The end of the task or its next run does the rest. */
  stop(): void {
    this.mode = 'off';
    this.updateTimers([]);
    TimedUndos.of(this.task).clear();
  }

  /** Stops, and resolves when no compensation runs any more. */
  drain(): Promise<void> {
    this.stop();
    return condition(() => this.task.runningUndos.size === 0);
  }

  private get isOverruled(): boolean {
    return TimedUndos.of(this.task).isOverruled;
  }

  private list(): readonly EarlyUndo[] {
    const { state } = this.task;
    if (this.mode === 'off' || isUnwinding(state)) return [];
    if (this.known?.state !== state)
      this.known = { state, undos: listEarlyUndos(state, this.reassigns, this.givenUp) };
    return this.known.undos;
  }

  private isTaskStopping(): boolean {
    const { state } = this.task;
    // Workflow code may continue after a cancellation.
    return !state.own && stopOf(state, { running: new Set(), reassigns: this.reassigns }) !== undefined;
  }

  private start(undo: EarlyUndo, entry: StackEntry): void {
    const { task, inputOf, handedBack } = this;
    const { runningUndos } = task;
    const key = entryKey(entry);
    if (runningUndos.has(key) || runningUndos.size >= COMPENSATIONS_IN_FLIGHT) return;
    const reason = earlyUndoReason(task.state, undo, entry);
    // Workflow code has continued as new during this compensation, whose last attempt may still run.
    const isOrphan =
      task.state.own && findCompensation(task.state, entry)?.kind === 'running' && !handedBack.has(key);
    // A bug in `inputOf` stays unhandled. It fails the workflow task, which a fixed deployment repeats.
    const running = CancellationScope.nonCancellable(async () => {
      if (isOrphan) await sleep(undoLimit(task.state, entry));
      await undoEntry(task, entry, { early: true, reasonOf: () => reason, inputOf, handedBack });
      runningUndos.delete(key);
      this.advance();
    });
    runningUndos.set(key, running);
  }

  private ask(entry: StackEntry): void {
    const key = entryKey(entry);
    if (this.asked.has(key)) return;
    this.asked.add(key);
    const isResolved = (): boolean => findCompensation(this.task.state, entry)?.kind !== 'failed';
    void CancellationScope.nonCancellable(async () => {
      await this.humanInput.resolution(entry.step, isResolved);
      this.asked.delete(key);
      if (this.isOverruled) await condition(() => !this.isOverruled);
      this.advance();
    });
    if (this.mode === 'off') return;
    const reason = this.findReason(entry);
    retryOnTimer(this.task, entry, { early: true, reasonOf: () => reason, inputOf: this.inputOf });
  }

  private findReason(entry: StackEntry): FailureInfo {
    const { state } = this.task;
    const work = this.list().find(({ entries }) => entries.some((one) => sameEntry(one, entry)));
    return work === undefined ? discardReason(state, entry) : earlyUndoReason(state, work, entry);
  }

  private mayAsk(): boolean {
    return this.task.state.lateUndos?.some(({ asks }) => asks) === true;
  }

  /** Keeps the inbox up to date while an undo that has taken too long is open. */
  private async showLateUndos(): Promise<void> {
    this.showsLateUndos = true;
    const findStep = (): string | undefined => findAskingUndo(this.task.state)?.step;
    while (this.mayAsk()) {
      const shown = findStep();
      this.humanInput.show();
      await condition(() => findStep() !== shown || !this.mayAsk());
    }
    this.humanInput.show();
    this.showsLateUndos = false;
  }

  private updateTimers(undos: readonly EarlyUndo[]): void {
    const due = undos.filter(({ isLate }) => !isLate).map((undo) => earlyUndoTimer(undo, this.rule));
    for (const [summary, timer] of this.timers) {
      if (due.includes(summary)) continue;
      this.timers.delete(summary);
      timer.cancel();
    }
    for (const summary of due) if (!this.timers.has(summary)) this.startTimer(summary);
  }

  private startTimer(summary: string): void {
    const timer = new CancellationScope({
      cancellable: true,
      parent: new CancellationScope({ cancellable: false }),
    });
    this.timers.set(summary, timer);
    const fire = (): void => {
      if (this.timers.get(summary) === timer) this.timers.delete(summary);
      for (const event of timerEvents(this.task.state, summary)) this.task.record(event);
      this.advance();
    };
    void timer.run(() => sleep(EARLY_UNDO_PATIENCE, { summary }).then(fire, () => undefined));
  }
}
