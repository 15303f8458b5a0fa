import { setHandler } from '@temporalio/workflow';
import type { BreakerStart } from '../core/breaker/start';
import { BreakerRun } from './breaker-run';
import { breakerQuery, operateUpdate, reportUpdate } from './messages';

/**
 * The circuit breaker that all workers of a cadre share for one key. Workers report how their calls went,
 * once some have failed, and ask whether they may call. The workflow ends when it has been closed and idle
 * for a while. The next worker that needs it starts it again. Fails as InputInvalid if the input is not valid
 * for a breaker.
 */
export async function breaker(start: BreakerStart): Promise<void> {
  const run = new BreakerRun(start);
  setHandler(reportUpdate, (report) => run.report(report), {
    validator: (report) => run.checkReport(report),
    description: 'Results of the calls of a worker, and the number of calls that it asks permission for',
  });
  setHandler(operateUpdate, (command) => run.operate(command), {
    validator: (command) => run.checkCommand(command),
    description: 'Trips, resets, isolates or releases the breaker, with a note',
  });
  setHandler(breakerQuery, () => run.keyed, { description: "The breaker's key and state" });
  await run.execute();
}
