import {
  condition,
  continueAsNew,
  defineSignal,
  proxyLocalActivities,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import { backoff } from '../../../core/time/backoff';
import { THREAD_CHANGED_SIGNAL } from '../../../core/naming/names';
import type { NextTurnActivities, ThreadChange } from '../../../core/thread/turn-task';
import { UNTIL_STORED } from '../../../workflows/until-permitted';
import { followCurrentVersion } from '../../../workflows/versions';

const HISTORY_MAXIMUM_EVENTS = 500;
/** First and longest time in ms between two checks for a terminated turn or job, which cannot send the signal. */
const CHECK_INTERVALS = [5000, 10 * 60_000] as const;
/** The same after a job has announced its end. */
const ENDING_INTERVALS = [100, CHECK_INTERVALS[1]] as const;

const changedSignal = defineSignal<[ThreadChange?]>(THREAD_CHANGED_SIGNAL);
const activities = proxyLocalActivities<NextTurnActivities>(UNTIL_STORED);

/** Starts the waiting turns of a busy thread in order, and ends when none waits and no job is open. Its state is in the artifact store. */
export async function cadreNextTurn(key: string): Promise<void> {
  let hasChanged = false;
  let intervals: readonly [number, number] = CHECK_INTERVALS;
  const onChange = (change?: ThreadChange): void => {
    hasChanged = true;
    if (change?.isEnding) intervals = ENDING_INTERVALS;
  };
  setHandler(changedSignal, onChange, {
    description: 'Checks if the next turn can start',
  });
  for (let checks = 1; workflowInfo().historyLength < HISTORY_MAXIMUM_EVENTS; checks += 1) {
    hasChanged = false;
    const hasWaiting = await activities.cadreAdvanceThread(key);
    if (!hasWaiting && !hasChanged) return;
    if (hasChanged || (await condition(() => hasChanged, backoff(checks, ...intervals)))) checks = 0;
  }
  await continueAsNew<typeof cadreNextTurn>(key);
}

followCurrentVersion(cadreNextTurn);
