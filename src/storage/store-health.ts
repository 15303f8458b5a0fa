/** Lets a worker find out whether it can reach a database or a bucket. */

/** Registered symbols, because a configuration may load another copy of this module. */
export const HEALTH = Symbol.for('cadre.store.health');
const UNSENT = Symbol.for('cadre.store.unsent');

/** Time in ms for which a probe is repeated, so that one lost connection is no outage. */
export const PROBE_PATIENCE = 1000;

export class StoreHealth {
  private readonly listeners = new Set<() => void>();

  /** `probe` makes one small request, and rejects with the reason if the store cannot be used. */
  constructor(
    readonly location: string,
    readonly probe: () => Promise<unknown>,
  ) {}

  /** Calls `listener` after each failed try of a request. Returns a function that removes it. */
  onFailure(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  reportFailure(): void {
    for (const listener of this.listeners) listener();
  }
}

/** Returns undefined for a folder, a file and a user's own store. */
export function healthOf(store: object): StoreHealth | undefined {
  return (store as { [HEALTH]?: StoreHealth })[HEALTH];
}

/** Marks the error of a request that the store has certainly not applied, such as one after a refused login. */
export function markUnsent<Failure extends object>(error: Failure, isUnsent: boolean): Failure {
  return Object.defineProperty(error, UNSENT, { value: isUnsent, configurable: true });
}

export function isUnsent(error: unknown): boolean {
  return (error as { [UNSENT]?: boolean } | undefined)?.[UNSENT] === true;
}
