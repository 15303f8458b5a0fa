/** Warns of schedules that do not start as declared, and refuses those that would lose a start. */
import { CadreError } from '../core/errors/failures';
import { countOf } from '../core/text/count-of';
import type { DeclaredSchedule, ScheduleStatus } from '../core/time/schedule';
import { type AffectedStart, findUnsafeHour, listAffectedStarts } from './daylight-saving';

const REASONS = {
  create: 'is not applied, so it starts no tasks',
  update: 'has changed, but the server still uses the old settings',
  delete: 'is no longer in the configuration, but is still on the server',
};

const CLOCK_EFFECTS = { skipped: 'skips its start', repeated: 'may start twice' };

/** Returns the warning for a schedule that differs from the configuration, is late, never starts, or is affected by daylight saving time. */
export function scheduleWarning(status: ScheduleStatus, now: number): string | undefined {
  const { task, state, pending, nextAt, cron, timeZone, waiting, lastTask } = status;
  if (pending !== undefined)
    return `The schedule of "${task}" ${REASONS[pending]}. Run \`cadre schedules apply\`.`;
  if (state !== 'active') return undefined;
  if (waiting !== undefined && lastTask !== undefined)
    return `The schedule of "${task}" is ${countOf(waiting, 'start')} behind, because its last task is still open. See \`cadre show ${lastTask}\`.`;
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
