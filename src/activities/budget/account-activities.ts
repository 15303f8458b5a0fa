import { activityInfo } from '@temporalio/activity';
import {
  type AccountActivities,
  LOAD_ACCOUNT_ACTIVITY,
  STORE_ACCOUNT_ACTIVITY,
} from '../../core/budget/closed-account';
import type { ClosedAccounts } from '../../storage/closed-accounts';
import { SlowRequests } from './slow-requests';

/** Makes the local activities with which the account of a task opens and closes. */
export function accountActivities(accounts: ClosedAccounts): AccountActivities {
  const loads = new SlowRequests<Awaited<ReturnType<ClosedAccounts['read']>>>();
  const writes = new SlowRequests<boolean>();
  return {
    [LOAD_ACCOUNT_ACTIVITY]: async (account) =>
      (await loads.run(identifyActivity(), () => accounts.read(account))) ?? null,
    [STORE_ACCOUNT_ACTIVITY]: async (closed) =>
      writes.run(`${identifyActivity()}/${closed.at}`, () => accounts.write(closed)),
  };
}

/** Returns a key that all attempts of the running activity share. */
function identifyActivity(): string {
  const { workflowExecution, activityType } = activityInfo();
  return `${workflowExecution?.runId}/${activityType}`;
}
