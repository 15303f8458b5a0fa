import { upsertMemo, workflowInfo } from '@temporalio/workflow';
import { usageMemo } from '../../core/budget/cost';
import { makeEnvelope } from '../../core/engine/requests';
import { StepClocks } from '../../core/engine/step-clocks';
import type { Envelope } from '../../core/attempt/envelope';
import { TENANT_MEMO, USAGE_MEMO } from '../../core/naming/names';
import { BallotBox } from '../../core/task/ballot-box';
import { taskDetails } from '../../core/task/details';
import type { TaskEvent } from '../../core/event-log/event';
import { TaskFold, restoreStep } from '../../core/event-log/fold';
import { type TaskState, isOpen, stepState } from '../../core/event-log/state';
import { showDetails } from '../show-details';
import { omitUndefined } from '../../core/values/omit-undefined';
import { telemetrySink } from '../trace-sinks';
import { withoutMappedUsage } from '../../core/task/usage';
import { endLabelsMemo } from '../../core/task/labels';
import { patched } from '../patches';
import { WaitRules } from '../earlier-histories/earlier-wait-rules';
import { markIfEarlier } from '../earlier-histories/earlier-knowledge';

/** The state of a task in one run, computed from the events that the run records. */
export class TaskRecord {
  readonly waitRules = new WaitRules();
  readonly clocks = new StepClocks();
  /** Called after each event while a step has a clock. */
  readonly clockListeners = new Set<() => void>();
  /** The early undos that run, by `entryKey`. The undo of the whole task awaits them instead of repeating them. */
  readonly runningUndos = new Map<string, Promise<void>>();
  /** The start of the task's first run, in ms since 1970. */
  startedAt = workflowInfo().startTime.getTime();
  /** The time at which the task got its lock or its turn in a queue, in ms since 1970. Absent if that was not in this run. */
  admittedAt: number | undefined;
  private fold = new TaskFold();
  /** The ballots of this run. Only the details read them. */
  private readonly ballots = new BallotBox();
  private readonly show = showDetails(() => taskDetails(this.state, workflowInfo().workflowId, this.ballots));

  /** The current state. The next event may change it in place. To keep a state, take a {@link snapshot}. */
  get state(): TaskState {
    return this.fold.passing;
  }

  /**
   * Returns the current state as a value that later events do not change. This is expensive, because the next
   * event must copy all steps.
   */
  snapshot(): TaskState {
    return this.fold.state;
  }

  record(event: TaskEvent): void {
    this.fold.next(markIfEarlier(event));
    this.ballots.add(event);
    if (event.type === 'taskResumed' && event.origin.kind === 'continuedAsNew')
      this.startedAt = event.origin.startedAt ?? this.startedAt;
    if (event.type === 'lockAcquired' || event.type === 'dequeued') this.admittedAt = Date.now();
    this.show();
    if (this.clocks.update(this.state, event, Date.now()))
      for (const listener of this.clockListeners) listener();
    if (event.type === 'compensationFailed' && !event.timed) telemetrySink()?.compensationFailed(event.agent);
    if (!isOpen(this.state.phase)) this.publishEnd(event);
  }

  /** Returns the state with only the step `step`, as an argument for {@link restore}. */
  before(step: string): TaskState {
    return { ...this.state, steps: { [step]: stepState(this.state, step) } };
  }

  /**
   * Resets a step to its state in `before`. Used if the commands of its later events were never sent to
   * Temporal.
   */
  restore(step: string, before: TaskState): void {
    if (!Object.hasOwn(this.state.steps, step)) return;
    this.fold = new TaskFold(restoreStep(this.state, step, before));
  }

  envelope(step: string, kind: Envelope['kind'], agent?: string): Envelope {
    return makeEnvelope(this.state, step, kind, agent);
  }

  /**
   * Writes the usage and the labels to the memo, so that costs, lists and selections need no history. A task with
   * neither usage nor an error saves that event.
   */
  private publishEnd({ type }: TaskEvent): void {
    const { usage, tenant } = this.state;
    if (usage === undefined && !(type === 'taskFailed' && patched('memo-has-error'))) return;
    upsertMemo({
      ...(usage &&
        omitUndefined({ [USAGE_MEMO]: usageMemo(withoutMappedUsage(this.state)), [TENANT_MEMO]: tenant })),
      ...endLabelsMemo(this.state, workflowInfo().continuedFromExecutionRunId ? this.startedAt : undefined),
    });
  }
}
