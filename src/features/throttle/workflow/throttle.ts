import {
  condition,
  continueAsNew,
  defineUpdate,
  getExternalWorkflowHandle,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import { withApplicationFailure } from '../../../core/errors/failure-info';
import { REPORT_UPDATE, WAKE_STEP_SIGNAL } from '../../../core/naming/names';
import { patched } from '../../../workflows/patches';
import { sleepOrUntil } from '../../../workflows/sleep-or-until';
import { followCurrentVersion } from '../../../workflows/versions';
import {
  IDLE_THROTTLE,
  type ThrottleReply,
  type ThrottleReport,
  type ThrottleState,
  answerReport,
  checkReport,
  removeSleepers,
  wakeSleepers,
} from '../core/throttle';
import type { OfTenant } from '../core/turns';
import { isHistoryLong } from '../../../workflows/history-bound';
import { withTicket } from '../../../core/task/tickets';

/** Time in ms without a report after which the throttle ends. It exceeds the lease and the longest window of a rate. */
const QUIET = 120_000;

const reportUpdate = defineUpdate<ThrottleReply, [report: ThrottleReport, ticket: string | undefined]>(
  REPORT_UPDATE,
);

/** The permits of one key for all workers of a team. It ends when it is idle, and the next report starts it again. */
export async function cadreThrottle(state: ThrottleState = IDLE_THROTTLE): Promise<void> {
  let heard = Date.now();
  let checkAt = Infinity;
  let signalsUnderWay = 0;
  const isLong = (): boolean => isHistoryLong('throttle') || workflowInfo().continueAsNewSuggested;
  const tenants = new Set<string | undefined>();
  // A run with a single tenant records no patch, so that workers of 0.3.0 can replay it.
  const noteTenants = (steps: readonly OfTenant[]): void => {
    if (tenants.size < 2) for (const { tenant } of steps) tenants.add(tenant);
    const takesTurns = tenants.size > 1 && patched('tenants-take-turns');
    state = { ...state, turns: takesTurns ? (state.turns ?? []) : undefined };
  };
  noteTenants([...(state.turns ?? []), ...(state.backlog ?? [])]);
  const wake = (): void => {
    // The next run wakes them.
    if (isLong()) return;
    const result = wakeSleepers(state, Date.now());
    ({ state, checkAt } = result);
    for (const { workflowId, step } of result.woken) {
      signalsUnderWay += 1;
      void getExternalWorkflowHandle(workflowId)
        .signal(WAKE_STEP_SIGNAL, step)
        .catch(() => {
          state = removeSleepers(state, workflowId);
          wake();
        })
        .finally(() => (signalsUnderWay -= 1));
    }
  };
  setHandler(
    reportUpdate,
    (report, ticket) => {
      heard = Date.now();
      noteTenants(report.claims);
      const [after, reply] = answerReport(state, report, heard, Math.random);
      state = after;
      wake();
      return withTicket(reply, ticket);
    },
    {
      validator: (report, _ticket) => withApplicationFailure(() => checkReport(report)),
      description: 'The attempts of a worker that have a permit or wait for one',
    },
  );
  const hasBacklog = (): boolean => (state.backlog ?? []).length > 0;
  wake();
  while (hasBacklog() || Date.now() < heard + QUIET) {
    const due = hasBacklog() ? checkAt : heard + QUIET;
    const summary = hasBacklog() ? 'checks the backlog' : 'ends if idle';
    await sleepOrUntil(due - Date.now(), summary, () => isLong() || checkAt < due);
    wake();
    if (!isLong()) continue;
    if (signalsUnderWay > 0) await condition(() => signalsUnderWay === 0);
    await continueAsNew<typeof cadreThrottle>(state);
  }
}

followCurrentVersion(cadreThrottle);
