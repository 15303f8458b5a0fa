import type { Budget } from '../budget/budget';
import { CadreError } from '../errors/failures';
import { type AffectedStart, findUnsafeHour, listAffectedStarts } from './daylight-saving';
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
  const starts = listAffectedStarts(cron, timeZone, now);
  if (starts.length === 0) return undefined;
  return `${describeStarts(task, timeZone, starts)}. Choose another hour, or the time zone UTC.`;
}

/** Throws ConfigInvalid if daylight saving time would skip or repeat the only start of a day. */
export function refuseUnsafeHour(
  task: string,
  { cron, timeZone }: DeclaredSchedule['settings'],
  now: number,
): void {
  const unsafe = findUnsafeHour(cron, timeZone, now);
  if (unsafe === undefined) return;
  const hour = unsafe.safeHour === undefined ? 'another hour' : `the hour ${unsafe.safeHour}`;
  const problem = describeStarts(task, timeZone, unsafe.starts.slice(0, 2));
  throw new CadreError('ConfigInvalid', `${problem}. Choose ${hour} in its \`cron\`, or the time zone UTC`);
}

function describeStarts(task: string, timeZone: string, starts: readonly AffectedStart[]): string {
  const effects = starts.map(({ kind, time }) => `${CLOCK_EFFECTS[kind]} at ${time}`);
  return `The schedule of "${task}" ${effects.join(' and ')}, because of daylight saving time in ${timeZone}`;
}
