import type { CadreClient } from '../../src/assembly/cadre-client';
import { isCadreError } from '../../src/core/errors/failures';

type Update = (name: string, key: string, message: object, deadline: number) => Promise<unknown>;

/**
 * Lets workers wait a minute, instead of 0.5 s, for the answer of the shared breaker `key`. Without an answer, a
 * worker probes on its own, and such a probe does not close the shared breaker.
 *
 * `breakers` is the class `TemporalBreakers`. The function uses nothing from outside, so that a test can copy its
 * source into the configuration of a worker process.
 */
export function waitForAnswers(breakers: { readonly prototype: object }, key: string): void {
  const prototype = breakers.prototype as { update: Update };
  const { update } = prototype;
  prototype.update = function (name, to, message, deadline) {
    const isReport = to === key && 'wanted' in message;
    return update.call(this, name, to, message, isReport ? Date.now() + 60_000 : deadline);
  };
}

/** Returns undefined if the breaker does not answer within the client's time limit, as on a busy machine. */
export function breakerOrUndefined(client: CadreClient, key: string) {
  return client.breakers.read(key).catch((error: unknown) => {
    if (isCadreError(error) && error.type === 'NoWorker') return undefined;
    throw error;
  });
}
