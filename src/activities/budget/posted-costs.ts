/**
 * Delivers the costs of a stopping worker. It runs no more workflows, so an account may have no worker to answer an
 * update. The costs are therefore also posted: Temporal stores them as signals. A settlement counts only once.
 */
import type { AccountExchange, AccountOperation } from '../../core/budget/account';
import type { BudgetLine } from '../../core/budget/budget';
import { within } from '../../util/waiting';
import { type AccountDependencies, LocalAccounts, type SendToAccount } from './local-account';

/** Stores a message for an account, without waiting for its answer. */
export type PostToAccount = (account: string, message: AccountExchange) => Promise<void>;

export class PostedCosts {
  /** Functions that post the costs that have no answer yet, oldest first. */
  private readonly unanswered = new Set<() => void>();
  private senders: { readonly early: LocalAccounts; readonly last: LocalAccounts } | undefined;

  constructor(private readonly dependencies: AccountDependencies) {}

  /** Resolves with `answered`, or when `cost` has been posted. `answered` must not reject. */
  deliver(line: BudgetLine, cost: AccountOperation, answered: Promise<unknown>): Promise<unknown> {
    return new Promise((resolve) => {
      const postCost = (): void => void this.senders?.early.ask(line, cost).then(resolve, resolve);
      if (this.senders === undefined) this.unanswered.add(postCost);
      else postCost();
      void answered.then(() => resolve(this.unanswered.delete(postCost)));
    });
  }

  /** Posts the unanswered costs, and all later ones. */
  begin(post: PostToAccount): void {
    const { dependencies } = this;
    const send: SendToAccount = (account, message) => post(account, message).then(() => ({ short: {} }));
    // With the worker's own id, a signal would make the account skip a reservation that a call still waits for.
    const early = new LocalAccounts(send, { ...dependencies, worker: `${dependencies.worker}.posted` });
    this.senders = { early, last: new LocalAccounts(send, dependencies) };
    for (const postCost of this.unanswered) postCost();
  }

  /**
   * Closes `accounts`, and posts their remaining settlements within `timeLimit` ms. These have the worker's own id,
   * so the account skips the unanswered reservations of aborted calls, which no worker would release.
   */
  async close(accounts: LocalAccounts, timeLimit: number): Promise<void> {
    const remaining = accounts.close();
    if (this.senders === undefined) return;
    const { early, last } = this.senders;
    early.close();
    const posts = remaining.flatMap(({ line, settlements }) => settlements.map((one) => last.ask(line, one)));
    await within(Promise.allSettled(posts), timeLimit);
    last.close();
  }
}
