import { failureInfo } from '../../core/errors/failure-info';
import { DAMAGED } from '../../core/errors/store-outage';

/** Use it in `catch` to treat a lost or undecryptable record as absent. Throws other errors. */
export function unlessDamaged(error: unknown): undefined {
  if (!DAMAGED.includes(failureInfo(error).type)) throw error;
}
