/** The stored state of a task's account, and the local activities with which its workflow reads and writes it. */
import type { AccountState } from './account';

export const LOAD_ACCOUNT_ACTIVITY = 'cadreLoadAccount';
export const STORE_ACCOUNT_ACTIVITY = 'cadreStoreAccount';

export interface ClosedAccount {
  /** Time of the workflow when it stored the state, in ms since 1970. */
  readonly at: number;
  readonly state: AccountState;
}

export interface AccountActivities {
  /** Returns the state with which the account was last closed, or null if it never was. */
  readonly [LOAD_ACCOUNT_ACTIVITY]: (account: string) => Promise<AccountState | null>;
  /** Returns true if the next run will load this state. Only then may the workflow end. */
  readonly [STORE_ACCOUNT_ACTIVITY]: (closed: ClosedAccount) => Promise<boolean>;
}
