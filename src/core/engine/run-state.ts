/**
 * The recorded state of a task that runs without a workflow: its events, and the attempts that Temporal's
 * server would otherwise track.
 */
import type { HandedBack } from '../attempt/handed-back';
import type { TaskEvent } from '../event-log/event';
import { TaskFold } from '../event-log/fold';
import type { TaskState } from '../event-log/state';
import { type ModelUsage, totalOf } from '../budget/usage';

/** The attempts of a step or compensation. Work that was scheduled and has none runs its first attempt. */
export interface Attempts extends HandedBack {
  /** Earliest start of the next attempt, in ms since 1970. Absent while an attempt runs. */
  readonly nextAt?: number;
  /** Start of the first attempt, in ms since 1970. */
  readonly since?: number;
  /** Number of attempts that ended with their worker. Default 0. */
  readonly lost?: number;
  /** Usage of the calls so far. */
  readonly usage?: readonly ModelUsage[];
}

export interface RunChange extends Pick<TaskState, 'timeUsed'> {
  readonly events?: readonly TaskEvent[];
  /** New attempts, by the keys of {@link TaskState.usage}. */
  readonly attempts?: Readonly<Record<string, Attempts>>;
}

export class RunState {
  private fold = new TaskFold();
  private readonly attempts = new Map<string, Attempts>();

  /** The current state, for immediate reading only. */
  get state(): TaskState {
    return this.fold.passing;
  }

  attemptsOf(key: string): Attempts | undefined {
    return this.attempts.get(key);
  }

  /** Returns the state as a value that does not change, with the usage of interrupted attempts. */
  snapshot(): TaskState {
    const { state } = this.fold;
    const unreported = [...this.attempts].flatMap(([key, { usage = [] }]) =>
      totalOf(usage).calls > totalOf(state.usage?.[key] ?? []).calls ? [[key, usage] as const] : [],
    );
    if (unreported.length === 0) return state;
    return { ...state, usage: { ...state.usage, ...Object.fromEntries(unreported) } };
  }

  apply({ events = [], attempts, timeUsed }: RunChange): void {
    for (const event of events) {
      if (event.type === 'taskResumed') this.attempts.clear();
      this.fold.next(event);
    }
    if (timeUsed !== undefined) this.fold = new TaskFold({ ...this.state, timeUsed });
    for (const [key, one] of Object.entries(attempts ?? {})) this.attempts.set(key, one);
  }
}
