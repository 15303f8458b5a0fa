import { setHandler } from '@temporalio/workflow';
import type { AccountStart } from '../core/budget/start';
import { BudgetRun } from './budget-run';
import { accountQuery, exchangeUpdate } from './messages';

/**
 * A budget account that all workers of a cadre share. Workers reserve an amount before a call and report the
 * actual usage after it. The workflow ends when its data is no longer needed. The next worker that needs it
 * starts it again. Fails as InputInvalid if the input is not valid for an account.
 */
export async function budget(start: AccountStart): Promise<void> {
  const run = new BudgetRun(start);
  setHandler(exchangeUpdate, (message) => run.exchange(message), {
    validator: (message) => run.check(message),
    description: 'Reserves amounts before calls, and settles them with the actual usage',
  });
  setHandler(accountQuery, () => run.state, {
    description: 'Limits, usage and reservations of the account',
  });
  await run.execute();
}
