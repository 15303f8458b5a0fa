/** The stores of attempts whose calls are not recorded directly in the artifact store, such as those of batch rows. */
import type { Context } from '@temporalio/activity';
import type { CallStore } from '../../storage/call-journal';

export interface AttemptCallStore extends CallStore {
  /** False if `task.say` cannot have sent a text to the attempt's step. */
  readonly isSteerable: boolean;
}

export const callStores = new WeakMap<Context, AttemptCallStore>();
