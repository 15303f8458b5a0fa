/**
 * Tracks whether a worker can reach its databases and buckets. While the gate is closed, the worker takes no new steps.
 *
 * 1. A store is probed at the start, after a failed request, and while it is down. So an idle worker sends nothing.
 * 2. Only a failed probe closes the gate, because one request can fail for its own reasons.
 * 3. While the worker stops, requests to a store that is down fail at once. Otherwise their retries would outlast the
 *    supervisor's time limit, and a kill would lose the results that the steps hand back.
 */
import { backoff } from '../../core/time/backoff';
import { CadreError } from '../../core/errors/failures';
import { type StoreHealth, healthOf } from '../../storage/store-health';
import { pause } from '../../util/waiting';

/** First and longest pause between two probes, in ms. */
const PAUSES = [250, 5000] as const;
/** Time in ms after which a probe without an answer closes the gate. */
const ANSWER_TIME = 10_000;

interface GateLog {
  warn(message: string): void;
  error(message: string): void;
}

export class StoreGate {
  private readonly stores: readonly StoreHealth[];
  private readonly problems = new Map<StoreHealth, string>();
  private readonly probes = new Map<StoreHealth, Promise<void>>();
  private readonly watched = new Set<StoreHealth>();
  private readonly listeners = new Set<() => void>();
  private readonly closing = new AbortController();
  private phase: 'new' | 'running' | 'stopping' = 'new';

  constructor(
    stores: readonly object[],
    private readonly log: GateLog,
    /** False in a function, which cannot close its connections while it is frozen. */
    private readonly isLongLived = false,
  ) {
    this.stores = [...new Set(stores.flatMap((store) => healthOf(store) ?? []))];
  }

  /** The reason why the gate is closed. */
  get problem(): string | undefined {
    return this.problems.values().next().value;
  }

  get isOpen(): boolean {
    return this.problems.size === 0;
  }

  /** Throws ArtifactsUnavailable if the gate is closed. */
  assertOpen(): void {
    const { problem } = this;
    if (problem !== undefined) throw new CadreError('ArtifactsUnavailable', problem);
  }

  /** Calls `listener` each time the gate opens. */
  onOpen(listener: () => void): void {
    this.listeners.add(listener);
  }

  /** Probes each location once. Resolves when all have answered, or when the gate has closed. */
  async check(): Promise<void> {
    const distinct = new Map(this.stores.map((store) => [store.location, store]));
    await Promise.all(
      [...distinct.values()].map((store) => new Promise<void>((resolve) => void this.probe(store, resolve))),
    );
  }

  /** Watches the stores until {@link close}. */
  run(): Promise<void> {
    const { signal } = this.closing;
    this.phase = 'running';
    for (const store of this.stores) {
      const remove = store.onFailure(() => void this.watch(store));
      signal.addEventListener('abort', remove);
      if (this.isLongLived) store.keepConnections?.(signal);
      if (this.problems.has(store)) void this.watch(store);
    }
    return Promise.resolve();
  }

  shutdown(): void {
    if (this.phase !== 'running') return;
    this.phase = 'stopping';
    for (const [store, problem] of this.problems) store.failFast(problem);
  }

  /** Ends the watch when the worker has stopped. The process may continue to use the stores. */
  close(): void {
    this.closing.abort();
    for (const store of this.problems.keys()) store.failFast(undefined);
  }

  /** Probes `store` until it answers. */
  private async watch(store: StoreHealth): Promise<void> {
    if (this.watched.has(store)) return;
    this.watched.add(store);
    const { signal } = this.closing;
    for (let failures = 1; !signal.aborted; failures += 1) {
      await (this.probes.get(store) ?? this.probe(store));
      if (!this.problems.has(store)) break;
      await pause(backoff(failures, ...PAUSES), signal);
    }
    this.watched.delete(store);
  }

  /** Calls `onResult` after the answer, or when it is overdue. Never rejects. */
  private probe(store: StoreHealth, onResult?: () => void): Promise<void> {
    const report = (problem: string | undefined): void => {
      this.update(store, problem);
      onResult?.();
    };
    const overdue = `${store.location} has not answered for ${ANSWER_TIME / 1000} s`;
    const timer = setTimeout(() => report(this.problems.get(store) ?? overdue), ANSWER_TIME).unref();
    const probe = store
      .probe()
      .then(
        () => undefined,
        (error: unknown) => (error instanceof Error ? error.message : String(error)),
      )
      .then((problem) => {
        clearTimeout(timer);
        this.probes.delete(store);
        report(problem);
      });
    this.probes.set(store, probe);
    return probe;
  }

  private update(store: StoreHealth, problem: string | undefined): void {
    if (this.closing.signal.aborted) return;
    const wasOpen = this.isOpen;
    if (problem === undefined) this.problems.delete(store);
    else this.problems.set(store, problem);
    if (this.phase === 'stopping') store.failFast(problem);
    if (wasOpen === this.isOpen) return;
    // Commands that run a worker hide its warnings.
    if (wasOpen) return this.log.error(`The worker waits for its store, and takes no new steps. ${problem}`);
    this.log.warn('The worker has reached its store, and takes steps');
    for (const listener of this.listeners) listener();
  }
}
