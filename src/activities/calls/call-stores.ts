/** The stores of attempts whose calls are not recorded directly in the artifact store, such as those of batch rows. */
import type { Context } from '@temporalio/activity';
import type { CallStore } from '../../storage/call-journal';
import type { Draws } from '../budget/budgets';

/** Such a store finds late results itself. */
export interface AttemptCallStore extends CallStore {
  /** False if `task.say` cannot have sent a text to the attempt's step. */
  readonly isSteerable: boolean;
  /** Absent: each call makes its own reservation. */
  readonly draws?: Draws | undefined;
}

export function isAttemptCallStore(store: CallStore): store is AttemptCallStore {
  return 'isSteerable' in store;
}

export const callStores = new WeakMap<Context, AttemptCallStore>();
