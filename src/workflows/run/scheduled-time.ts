import { workflowInfo } from '@temporalio/workflow';
import { CRON_MEMO, startsAtMostDaily } from '../../core/time/cron';

/** The server sets this search attribute on each workflow that a schedule starts. */
const SCHEDULED_TIME = { name: 'TemporalScheduledStartTime', type: 'DATETIME' } as const;

/** Returns the time at which the task was due, in ms since 1970, if its schedule has at most one start per day. */
export function readScheduledTime(): number | undefined {
  const { memo, typedSearchAttributes } = workflowInfo();
  const cron = memo?.[CRON_MEMO];
  if (typeof cron !== 'string' || !startsAtMostDaily(cron)) return undefined;
  return typedSearchAttributes.get(SCHEDULED_TIME)?.getTime();
}
