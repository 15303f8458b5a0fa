/** Lets a worker find out whether it can reach a database or a bucket. */
import { CadreError, type FailureType } from '../core/errors/failures';

/** Registered symbols, because a configuration may load another copy of this module. */
export const HEALTH = Symbol.for('cadre.store.health');
const UNSENT = Symbol.for('cadre.store.unsent');

/** Time in ms for which a probe is repeated, so that one lost connection is no outage. */
export const PROBE_PATIENCE = 1000;

export class StoreHealth {
  private readonly listeners = new Set<() => void>();
  /** Each function fails one open request. */
  private readonly requests = new Set<(problem: string) => void>();
  private problem: string | undefined;

  /**
   * `probe` makes one small request, and rejects with the reason if the store cannot be used. `keepConnections` lets idle
   * connections outlast a model call, until its signal aborts.
   */
  constructor(
    readonly location: string,
    readonly probe: () => Promise<unknown>,
    readonly keepConnections?: (until: AbortSignal) => void,
  ) {}

  /** Calls `listener` after each failed try of a request. Returns a function that removes it. */
  onFailure(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  reportFailure(): void {
    for (const listener of this.listeners) listener();
  }

  /** Makes open and new requests fail at once with `problem`. Undefined lets them wait again. */
  failFast(problem: string | undefined): void {
    this.problem = problem;
    if (problem !== undefined) for (const fail of this.requests) fail(problem);
  }

  /** Runs a request that {@link failFast} can end. It must then send nothing more, so it calls `assertWanted` first. */
  async run<Result>(
    type: FailureType,
    request: (assertWanted: () => void) => Promise<Result>,
  ): Promise<Result> {
    if (this.problem !== undefined) throw markUnsent(new CadreError(type, this.problem), true);
    let failure: CadreError | undefined;
    let fail = (_problem: string): void => undefined;
    try {
      return await new Promise<Result>((resolve, reject) => {
        fail = (problem) => reject((failure = new CadreError(type, problem)));
        this.requests.add(fail);
        request(() => {
          if (failure !== undefined) throw failure;
        }).then(resolve, reject);
      });
    } finally {
      this.requests.delete(fail);
    }
  }
}

/** Returns undefined for a folder, a file and a user's own store. */
export function healthOf(store: object): StoreHealth | undefined {
  return (store as { [HEALTH]?: StoreHealth })[HEALTH];
}

/** Marks the error of a request that the store has certainly not applied, such as one after a refused login. */
export function markUnsent<Failure extends object>(error: Failure, value: boolean): Failure {
  return Object.defineProperty(error, UNSENT, { value, configurable: true });
}

export function isUnsent(error: unknown): boolean {
  return (error as { [UNSENT]?: boolean } | undefined)?.[UNSENT] === true;
}
