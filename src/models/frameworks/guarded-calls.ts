import type { RecordedCalls } from '../../activities/calls/call';
import type { ModelScope } from '../../activities/attempt/attempt-models';
import { isRefusal } from '../../core/breaker/refusal';
import { isCadreError } from '../../core/errors/failures';
import { isUnpaid } from '../../core/errors/outcome';

/**
 * Returns recorded calls that may come in any order and go through the breaker of their model. A call that has a
 * record needs no admission. `signal` aborts the request.
 */
export function guardedCalls({ context, guarded }: ModelScope, signal: AbortSignal): RecordedCalls {
  return {
    run: (call) =>
      context.calls.run({
        ...call,
        unordered: true,
        run: (reserved) => guarded(call.name, signal, () => call.run(reserved)),
        unpaid: (error) => isUnsent(error) || (call.unpaid ?? isUnpaid)(error),
      }),
  };
}

/** Returns a signal that aborts with the attempt, or with the signal that the framework has passed. */
export function requestSignal({ context }: ModelScope, given: AbortSignal | undefined): AbortSignal {
  return given === undefined ? context.signal : AbortSignal.any([context.signal, given]);
}

/** Returns true if a breaker refused the call before it was sent. */
export function isUnsent(error: unknown): boolean {
  return isCadreError(error) && isRefusal(error) && error.cause === undefined;
}
