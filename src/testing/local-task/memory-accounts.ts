import type { SendToAccount } from '../../activities/budget/local-account';
import { type AccountState, exchange, newAccount } from '../../core/budget/account';

/** Returns budget accounts in memory. They follow the same rules as the accounts' workflows. */
export function memoryAccounts(): SendToAccount {
  const accounts = new Map<string, AccountState>();
  return (account, message) => {
    const [after, reply] = exchange(accounts.get(account) ?? newAccount(account), message, Date.now());
    accounts.set(account, after);
    return Promise.resolve(reply);
  };
}
