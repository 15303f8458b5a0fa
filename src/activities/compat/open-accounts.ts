/** Keeps accounts open while workers of earlier releases run. They would reopen a closed one without its usage. */
import {
  type AccountActivities,
  KEEPS_ACCOUNTS_OPEN,
  STORE_ACCOUNT_ACTIVITY,
} from '../../core/budget/closed-account';
import { usesEarlierLayout } from '../../storage/compat/earlier-layout';

export function keepOpenForEarlierWorkers(activities: AccountActivities): AccountActivities {
  return {
    ...activities,
    [STORE_ACCOUNT_ACTIVITY]: async (closed) =>
      !usesEarlierLayout() && activities[STORE_ACCOUNT_ACTIVITY](closed),
    ...(usesEarlierLayout() && { [KEEPS_ACCOUNTS_OPEN]: () => Promise.resolve() }),
  };
}
