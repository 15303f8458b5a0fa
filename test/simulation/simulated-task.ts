/** Replaces the workflow that continues a row, and the person for whom it waits. It has no faults. */
import type { LocalRunOptions } from '../../src/activities/local-run/local-actions';
import { LocalRun } from '../../src/activities/local-run/local-run';
import { resumedEvent, stateForTask } from '../../src/features/batch/core/row-snapshots';
import type { RowTaskStatus } from '../../src/features/batch/core/row-tasks';
import type { Action } from '../../src/core/engine/next-actions';
import { failureInfo } from '../../src/core/errors/failure-info';
import type { TaskEvent } from '../../src/core/event-log/event';
import { answerEvents, resolvedEvent } from '../../src/core/task/human-input';
import { type TaskState, mayBeCancelled, stepState } from '../../src/core/event-log/state';
import { MemoryRecord } from '../../src/testing/local-task/memory-record';

export class SimulatedTask {
  kind: RowTaskStatus['kind'] = 'runs';
  readonly log = new MemoryRecord(undefined);
  private blockedBy: Action | undefined;
  private isStopped = false;
  private approves: Pick<LocalRunOptions, 'approves'> = {};

  constructor(
    state: TaskState,
    readonly handOver: string,
    private readonly options: Pick<LocalRunOptions, 'host' | 'team' | 'task'>,
    private readonly onBudgetReached: () => void,
  ) {
    this.log.record({ events: [resumedEvent(state)] });
    void this.run();
  }

  /** Answers the open question or approval, or chooses `retry`. */
  answer(approves: (step: string) => boolean): void {
    const { blockedBy: action, log } = this;
    if (this.kind !== 'waitsForPerson' || action === undefined) return;
    const steps = action.kind === 'waitForUndo' ? action.steps : 'step' in action ? [action.step.id] : [];
    for (const step of steps) {
      const now = stepState(log.state, step);
      if (action.kind === 'waitForUndo' || action.kind === 'waitForResolution')
        log.record({ events: [resolvedEvent(log.state, { step, how: 'retry', note: '' })] });
      else if (now.kind === 'asking')
        log.record({ events: answerEvents(log.state, { step, answer: 'yes', hash: now.hash, note: '' }, 0) });
      else this.approves = { approves };
    }
    this.kind = 'waitsForSlot';
  }

  grantSlot(): void {
    if (this.kind === 'waitsForSlot') void this.run();
  }

  stop(): void {
    this.isStopped = true;
    if (this.kind === 'runs' || this.kind === 'ended') return;
    if (mayBeCancelled(this.log.state)) this.returnRow(stateForTask(this.log));
    else this.grantSlot();
  }

  private async run(): Promise<void> {
    const { log } = this;
    const batch = { budget: log.state.budget };
    this.kind = 'runs';
    try {
      const outcome = await new LocalRun(log, {
        ...this.options,
        ...this.approves,
        inlineMaximum: Infinity,
        batch,
      }).execute();
      if (outcome.kind === 'failed') return this.end({ type: 'taskFailed', failure: outcome.failure });
      if (outcome.kind === 'cancelled') return this.end({ type: 'taskCancelled' });
      if (outcome.kind === 'completed') return this.end({ type: 'taskCompleted' });
      this.blockedBy = outcome.action;
      this.kind = 'waitsForPerson';
      if (this.isStopped) this.stop();
    } catch (error) {
      const failure = failureInfo(error);
      if (failure.type !== 'BudgetReached') throw error;
      this.onBudgetReached();
      this.returnRow(stateForTask(log));
    }
  }

  private returnRow(state: TaskState): void {
    this.end(resumedEvent(state), { type: 'taskFailed', failure: { type: 'BatchStopped', message: '' } });
  }

  private end(...events: TaskEvent[]): void {
    this.log.record({ events });
    this.kind = 'ended';
  }
}
