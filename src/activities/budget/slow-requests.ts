import { CadreError } from '../../core/errors/failures';
import { LATE, within } from '../../util/waiting';

/** Time in ms for which the attempt that starts a request waits for it. */
const FIRST_WAIT = 2000;
const LATER_WAIT = 50;
/** Time in ms for which the outcome of a request is kept for a later attempt. */
const KEPT_FOR = 60_000;

/**
 * Requests of local activities to the artifact store. A local activity occupies one of the worker's few slots for
 * workflow tasks, so its attempt fails if the store is slow. The request continues, and a later attempt gets its outcome.
 */
export class SlowRequests<Result> {
  private readonly open = new Map<string, Promise<Result>>();

  /** Throws ArtifactsUnavailable if the request has not ended yet. `key`: the same in all attempts. */
  async run(key: string, start: () => Promise<Result>): Promise<Result> {
    const earlier = this.open.get(key);
    this.open.delete(key);
    const request = earlier ?? start();
    const result = await within(request, earlier === undefined ? FIRST_WAIT : LATER_WAIT);
    if (result !== LATE) return result;
    this.open.set(key, request);
    const forgetLater = (): unknown => setTimeout(() => this.open.delete(key), KEPT_FOR).unref();
    if (earlier === undefined) request.then(forgetLater, forgetLater);
    throw storeIsLate();
  }
}

export function storeIsLate(): CadreError {
  return new CadreError('ArtifactsUnavailable', 'The artifact store did not answer in time');
}
