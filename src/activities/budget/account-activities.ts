import {
  type AccountActivities,
  LOAD_ACCOUNT_ACTIVITY,
  STORE_ACCOUNT_ACTIVITY,
} from '../../core/budget/closed-account';
import type { ClosedAccounts } from '../../storage/closed-accounts';
import { usesEarlierLayout } from '../../storage/owner-folder';

/** Makes the local activities with which the account of a task opens and closes. */
export function accountActivities(accounts: ClosedAccounts): AccountActivities {
  return {
    [LOAD_ACCOUNT_ACTIVITY]: async (account) => (await accounts.read(account)) ?? null,
    // A worker of an earlier version would reopen the account without its usage.
    [STORE_ACCOUNT_ACTIVITY]: async (closed) => !usesEarlierLayout() && accounts.write(closed),
  };
}
