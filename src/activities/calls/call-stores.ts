/** The stores of attempts whose calls are not recorded directly in the artifact store, such as those of batch rows. */
import type { Context } from '@temporalio/activity';
import type { CallStore } from '../../storage/call-journal';
import type { Draws } from '../budget/budgets';

export interface AttemptCallStore extends CallStore {
  /** False if `task.say` cannot have sent a text to the attempt's step. */
  readonly isSteerable: boolean;
  /** Absent: each call makes its own reservation. */
  readonly draws?: Draws | undefined;
}

export const callStores = new WeakMap<Context, AttemptCallStore>();
