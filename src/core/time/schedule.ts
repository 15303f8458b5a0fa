import type { Budget } from '../budget/budget';
import type { TaskScope } from '../task/task-scope';

/** Times at which Temporal starts a task. */
export interface Schedule<Input = unknown> extends TaskScope {
  /** Cron expression, such as `0 9 * * MON-FRI`, `@daily` or `@every 15m`. */
  readonly cron: string;
  /** IANA time zone of `cron`, such as `Europe/Paris`. Default: UTC. */
  readonly timeZone?: string;
  /** Input of each task. Must be JSON. */
  readonly input: Input;
  /** Budget of each task. Default: no limit. */
  readonly budget?: Budget;
}

/** A schedule that `defineTask` has checked, except for its input: schemas may be asynchronous. */
export interface DeclaredSchedule {
  readonly settings: Schedule & { readonly timeZone: string };
  /** Rejects with ConfigInvalid if the input does not match the task's schema. */
  checkInput(): Promise<unknown>;
}

/** The fields of a task that schedules need. */
export interface SchedulableTask {
  readonly name: string;
  readonly schedule?: DeclaredSchedule;
}

/** A schedule as the server has it. If the server does not have it, the settings are those of the task. */
export interface ScheduleStatus extends Schedule {
  /** Name of the task. */
  readonly task: string;
  readonly timeZone: string;
  readonly state: 'active' | 'paused' | 'notApplied';
  /** The change that `apply` would make. Absent if there is none, or if `list` was called without tasks. */
  readonly pending?: Exclude<ScheduleChange['change'], 'none'>;
  /** Next start, in ms since 1970. Absent unless the schedule is active and `cron` matches a future time. */
  readonly nextAt?: number;
  /** Id of the task that started last. */
  readonly lastTask?: string;
  /** Number of starts that wait for the previous task to end. Absent if there are none. */
  readonly waiting?: number;
  /** Number of starts that were skipped because the previous task was still running. */
  readonly skipped: number;
}

/** The effect of `apply` on one schedule. */
export interface ScheduleChange {
  readonly task: string;
  readonly change: 'create' | 'update' | 'delete' | 'none';
}
