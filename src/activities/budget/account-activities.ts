import { activityInfo } from '@temporalio/activity';
import {
  type AccountActivities,
  KEEPS_ACCOUNTS_OPEN,
  LOAD_ACCOUNT_ACTIVITY,
  STORE_ACCOUNT_ACTIVITY,
} from '../../core/budget/closed-account';
import type { ClosedAccounts } from '../../storage/closed-accounts';
import { usesEarlierLayout } from '../../storage/compat/earlier-layout';
import { SlowRequests } from './slow-requests';

/** Makes the local activities with which the account of a task opens and closes. */
export function accountActivities(accounts: ClosedAccounts): AccountActivities {
  const loads = new SlowRequests<Awaited<ReturnType<ClosedAccounts['read']>>>();
  const writes = new SlowRequests<boolean>();
  return {
    [LOAD_ACCOUNT_ACTIVITY]: async (account) =>
      (await loads.run(identifyActivity(), () => accounts.read(account))) ?? null,
    // A worker of an earlier version would reopen the account without its usage.
    [STORE_ACCOUNT_ACTIVITY]: async (closed) =>
      !usesEarlierLayout() && writes.run(`${identifyActivity()}/${closed.at}`, () => accounts.write(closed)),
    ...(usesEarlierLayout() && { [KEEPS_ACCOUNTS_OPEN]: () => Promise.resolve() }),
  };
}

/** Returns a key that all attempts of the running activity share. */
function identifyActivity(): string {
  const { workflowExecution, activityType } = activityInfo();
  return `${workflowExecution?.runId}/${activityType}`;
}
