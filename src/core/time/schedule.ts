import type { Budget } from '../budget/budget';
import { listAffectedStarts } from './daylight-saving';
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
  /** Number of starts that were skipped because the previous task was still running. */
  readonly skipped: number;
}

/** The effect of `apply` on one schedule. */
export interface ScheduleChange {
  readonly task: string;
  readonly change: 'create' | 'update' | 'delete' | 'none';
}

const REASONS = {
  create: 'is not applied, so it starts no tasks',
  update: 'has changed, but the server still uses the old settings',
  delete: 'is no longer in the configuration, but is still on the server',
};

const CLOCK_EFFECTS = { skipped: 'skips its start', repeated: 'may start twice' };

/** Returns the warning for a schedule that differs from the configuration, never starts, or is affected by daylight saving time. */
export function scheduleWarning(status: ScheduleStatus, now: number): string | undefined {
  const { task, state, pending, nextAt, cron, timeZone } = status;
  if (pending !== undefined)
    return `The schedule of "${task}" ${REASONS[pending]}. Run \`cadre schedules apply\`.`;
  if (state !== 'active') return undefined;
  if (nextAt === undefined) return `The schedule of "${task}" matches no future time. Correct its \`cron\`.`;
  const effects = listAffectedStarts(cron, timeZone, now).map(
    ({ kind, time }) => `${CLOCK_EFFECTS[kind]} at ${time}`,
  );
  if (effects.length === 0) return undefined;
  return `The schedule of "${task}" ${effects.join(' and ')}, because of daylight saving time in ${timeZone}. Choose another hour, or the time zone UTC.`;
}
