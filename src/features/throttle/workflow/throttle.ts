import { continueAsNew, defineUpdate, setHandler, workflowInfo } from '@temporalio/workflow';
import { withApplicationFailure } from '../../../core/failure-info';
import { REPORT_UPDATE } from '../../../core/names';
import { sleepOrUntil } from '../../../workflows/sleep-or-until';
import { followCurrentVersion } from '../../../workflows/versions';
import {
  IDLE_THROTTLE,
  type ThrottleReply,
  type ThrottleReport,
  type ThrottleState,
  answerReport,
  checkReport,
} from '../core/throttle';

/** After a crash, a busy worker must replay the history within the 2 s of one workflow task. */
const HISTORY_MAXIMUM_EVENTS = 250;
/** Time in ms without a report after which the throttle ends. It exceeds the lease and the longest window of a rate. */
const QUIET = 120_000;

const reportUpdate = defineUpdate<ThrottleReply, [ThrottleReport]>(REPORT_UPDATE);

/** The permits of one key for all workers of a team. It ends when it is idle, and the next report starts it again. */
export async function cadreThrottle(state: ThrottleState = IDLE_THROTTLE): Promise<void> {
  let heard = Date.now();
  setHandler(
    reportUpdate,
    (report) => {
      heard = Date.now();
      const [after, reply] = answerReport(state, report, heard, Math.random);
      state = after;
      return reply;
    },
    {
      validator: (report) => withApplicationFailure(() => checkReport(report)),
      description: 'The attempts of a worker that have a permit or wait for one',
    },
  );
  const isLong = (): boolean =>
    workflowInfo().historyLength >= HISTORY_MAXIMUM_EVENTS || workflowInfo().continueAsNewSuggested;
  while (Date.now() < heard + QUIET) {
    await sleepOrUntil(heard + QUIET - Date.now(), 'ends if idle', isLong);
    if (isLong()) await continueAsNew<typeof cadreThrottle>(state);
  }
}

followCurrentVersion(cadreThrottle);
