import { type StopRequest, readStopRequest } from '../../core/delegation/stop-requests';
import { inputInvalid } from '../../core/errors/failures';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { isRecord } from '../../core/values/json';

/** Options of `task.cancel`. */
export interface CancelOptions {
  /** Id of the only call to stop. Default: the whole task is cancelled. */
  readonly step?: string;
}

/** Returns undefined if the whole task is cancelled. Throws InputInvalid or ConfigInvalid. */
export function readCancelOptions(options: CancelOptions): StopRequest | undefined {
  if (!isRecord(options)) throw inputInvalid('the argument of task.cancel', '`{ step }` or none', options);
  refuseUnknownOptions<CancelOptions>('task.cancel', options, { step: true });
  // A variable that is undefined by mistake must not undo the whole task.
  return 'step' in options ? readStopRequest(options) : undefined;
}
