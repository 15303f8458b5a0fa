/**
 * The log of a task. It is a projection of the task's history, which comes from the server or from a file.
 * Reading it runs no workflow code and needs no worker.
 */
import { inputInvalid } from '../../core/errors/failures';
import type { HistoryFact } from '../../core/event-log/history-facts';
import { type Difference, type LogComparison, compareLogs, diffStates } from '../../core/event-log/diff';
import { type Point, type TaskMoment, momentAt } from '../../core/event-log/point';
import { type Reason, whyOf } from '../../core/event-log/why';
import { type LoggedTaskEvent, TaskProjection } from '../../core/event-log/projection';
import { findStepId } from '../../core/naming/display-names';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';

/** Source of a history. */
export interface FactSource {
  /** The workflow's id. */
  readonly id: string;
  /**
   * Yields the facts in order, over all runs. With `follow`, waits for more facts until the workflow ends or
   * `signal` aborts.
   */
  facts(options?: FollowOptions): AsyncIterable<HistoryFact>;
}

export interface FollowOptions {
  readonly follow?: boolean;
  readonly signal?: AbortSignal;
}

/** Two points of a log, and the differences between their states. */
export interface LogDiff {
  readonly before: TaskMoment;
  readonly after: TaskMoment;
  readonly differences: readonly Difference[];
}

/**
 * The log of one task or saga. Each method reads the history again, page by page. It holds events in memory
 * only if its comment says so.
 */
export class TaskLog {
  constructor(private readonly source: FactSource) {}

  get id(): string {
    return this.source.id;
  }

  facts(options: FollowOptions = {}): AsyncIterable<HistoryFact> {
    refuseUnknownOptions('log.facts', options, { follow: true, signal: true });
    return this.source.facts(options);
  }

  /**
   * Yields the events in order. With `follow`, waits for new events until the task ends. Throws TaskNotFound.
   */
  async *events(options: FollowOptions = {}): AsyncGenerator<LoggedTaskEvent> {
    refuseUnknownOptions('task.events', options, { follow: true, signal: true });
    const projection = new TaskProjection();
    for await (const fact of this.source.facts(options)) yield* projection.next(fact);
  }

  /** Returns the state at `point`. Throws TaskNotFound. */
  stateAt(point: Point): Promise<TaskMoment> {
    return momentAt(this.events(), point);
  }

  /**
   * Returns the differences between the states at two points, or an empty list if there are none. Throws
   * TaskNotFound.
   */
  async diff(from: Point, to: Point): Promise<LogDiff> {
    const before = await this.stateAt(from);
    const after = await this.stateAt(to);
    return { before, after, differences: diffStates(before.state, after.state) };
  }

  /**
   * Compares this log with `other`. Finds the first difference between their plans, decisions and outputs,
   * and compares their final states. Holds the events of both in memory. Throws TaskNotFound.
   */
  async compare(other: TaskLog): Promise<LogComparison> {
    return compareLogs(await collect(this.events()), await collect(other.events()));
  }

  /**
   * Returns the reasons for the current state of `step`, the latest first, back to the goal. Without `step`,
   * returns the reasons for the state of the task. Holds the events in memory. Throws TaskNotFound, and
   * InputInvalid for an unknown step.
   */
  async why(step?: string): Promise<Reason[]> {
    const reasons = whyOf(await collect(this.events()), step);
    if (reasons.length > 0 || step === undefined) return reasons;
    const { state } = await this.stateAt('last');
    const id = findStepId(step, state.plan?.steps);
    if (id !== step) return this.why(id);
    const steps = Object.keys(state.steps).join(', ') || 'none yet';
    throw inputInvalid('the step', `a step of the task (${steps})`, step);
  }
}

async function collect<Value>(values: AsyncIterable<Value>): Promise<Value[]> {
  const collected: Value[] = [];
  for await (const value of values) collected.push(value);
  return collected;
}
