import type { MaximumCost } from '../../core/budget/account';
import type { Amount } from '../../core/budget/usage';

/**
 * Accounts that pay for the calls of one attempt: those of the task, its parent tasks, the agent and the
 * team.
 */
export interface Charge {
  /**
   * Reserves the maximum cost of a call durably in all accounts. If this throws, do not make the call. `id`
   * must be unique for each try and attempt, because an unused reservation is released by its id. `name` is
   * the model or tool, for error messages. Throws:
   * - BudgetReached if the cost does not fit into an account.
   * - PriceUnknown if an account limits money and the price is unknown.
   * - NoWorker (retryable) if an account does not answer.
   * - a wait, which ends the attempt, if an account stays busy.
   * - InputInvalid if an amount is not a whole number.
   * - the reason of the abort if the attempt has ended.
   */
  reserve(id: string, asked: MaximumCost, name?: string): Promise<void>;
  /**
   * Replaces the reservation with the actual cost, unless it was replaced before. Resolves when the accounts
   * have received the cost, or after 2 s while sending continues in the background. Never rejects. A
   * reservation that is never replaced counts in full. A deferred cost waits up to a second, to share a message with
   * the next reservation.
   */
  settle(id: string, used: Amount, isDeferred?: boolean): Promise<void>;
  /** Sends the deferred costs now. */
  flush?(): void;
}
