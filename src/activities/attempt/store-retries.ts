/** Repeats the requests to a store that is down or full, so that the worker keeps the results that it has to write. */
import { setTimeout as delay } from 'node:timers/promises';
import { backoff } from '../../core/time/backoff';
import { orAborted } from '../../core/time/or-aborted';
import { CadreError } from '../../core/errors/failures';
import { STORES, type StoreOutage, outageOf } from '../../core/errors/store-outage';
import type { ArtifactStore } from '../../storage/artifact-store';
import type { EffectLedger } from '../../storage/ledger/effect-ledger';
import { telemetry } from '../telemetry/telemetry';
import type { AttemptScope } from './scope';
import { UnwrittenResults } from './unwritten-results';
import { isUnsent } from '../../storage/store-health';
import { ADOPT, type OwningStore, PUT_OWNED } from '../../storage/copies/owned-store';

/** First and longest pause between two tries, in ms. */
const PAUSES = [100, 2000] as const;
/** Longest time in ms for which an attempt repeats one request. */
const REQUEST_MAXIMUM = 5 * 60 * 1000;
/** Time in ms after which a request without an answer may count as an outage. */
const REQUEST_MINIMUM = 2000;
/** Share of its time limit that an attempt may use, so that it can still report the outage. */
const LIMIT_SHARE = 0.9;

type OutageType = keyof typeof STORES;

/** Requests that change nothing. */
const READS: readonly PropertyKey[] = ['get', 'recall', 'isTombstoned'];

export class StoreRetries {
  readonly unwritten: UnwrittenResults;
  /** Returns true if the attempt may end instead of repeating its first request, so that another worker gets it. */
  mayLeave: (() => boolean) | undefined;
  private hasWritten = false;
  private readonly listeners = new Set<() => void>();
  /** Number of requests that wait. */
  private waiting = 0;
  private began = performance.now();

  /** `maximum`: longest time in ms for one request. The attempt's time limit and its cancellation also end it. */
  constructor(
    private readonly scope: Pick<AttemptScope, 'isLocal' | 'timeLimit' | 'signal' | 'log' | 'rowCalls'>,
    private readonly maximum = REQUEST_MAXIMUM,
  ) {
    this.unwritten = new UnwrittenResults(scope.rowCalls?.storeWaits?.unwritten);
  }

  /** Time in ms for which the attempt can still wait. A local activity must not, since it blocks its workflow. */
  private get timeLeft(): number {
    const { isLocal, timeLimit } = this.scope;
    return isLocal ? 0 : this.began + timeLimit * LIMIT_SHARE - performance.now();
  }

  /** Notes that the attempt's time limit has started again at the time `at`. */
  restartTime(at: number): void {
    this.began = at;
  }

  /** Calls `listener` when a request starts to wait, and at once if one waits. Returns a function that removes it. */
  onWait(listener: () => void): () => void {
    if (this.waiting > 0) listener();
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Runs `request` until its store answers. Rejects with the outage if that takes too long. */
  run<Result>(type: OutageType, request: () => Promise<Result>, method?: PropertyKey): Promise<Result> {
    return this.runOnce(type, request).catch((error: unknown) => {
      const outage = outageOf(error);
      if (outage === undefined) throw error;
      return this.repeat(request, outage, error, method);
    });
  }

  /** Runs `request`, but reports an outage if it would outlast the attempt. A bucket has its own retries of 20 s. */
  private runOnce<Result>(type: OutageType, request: () => Promise<Result>): Promise<Result> {
    const left = this.timeLeft;
    if (left > REQUEST_MAXIMUM || this.scope.isLocal) return request();
    return new Promise((resolve, reject) => {
      const giveUp = (): void => reject(new CadreError(type, `The ${STORES[type]} did not answer in time`));
      const timer = setTimeout(giveUp, Math.max(left, REQUEST_MINIMUM));
      request()
        .finally(() => clearTimeout(timer))
        .then(resolve, reject);
    });
  }

  artifacts(store: ArtifactStore): ArtifactStore {
    const methods = ['put', 'get', 'record', 'recall', PUT_OWNED, ADOPT] as const;
    return this.repeating<ArtifactStore & OwningStore>(store, 'ArtifactsUnavailable', methods);
  }

  ledger(ledger: EffectLedger): EffectLedger {
    return this.repeating(ledger, 'LedgerUnavailable', [
      'begin',
      'settle',
      'withdraw',
      'tombstone',
      'isTombstoned',
    ]);
  }

  /** Returns a proxy, since agents may use the class and the other methods of the store. */
  private repeating<Store extends object>(
    store: Store,
    type: OutageType,
    methods: readonly (keyof Store)[],
  ): Store {
    // The target is not the store itself, because a proxy cannot replace the methods of a frozen object.
    return new Proxy({} as Store, {
      has: (_target, name) => name in store,
      getPrototypeOf: () => Reflect.getPrototypeOf(store),
      get: (_target, name) => {
        const member: unknown = Reflect.get(store, name);
        if (typeof member !== 'function' || name === 'constructor') return member;
        const method = member.bind(store) as (...given: unknown[]) => Promise<unknown>;
        if (!methods.includes(name as keyof Store)) return method;
        return async (...given: unknown[]) => {
          const forget = this.unwritten.track(name, given);
          const result = await this.run(type, async () => method(...given), name);
          forget?.();
          this.hasWritten ||= !READS.includes(name);
          return result;
        };
      },
    });
  }

  private async repeat<Result>(
    request: () => Promise<Result>,
    { store }: StoreOutage,
    first: unknown,
    method: PropertyKey | undefined,
  ): Promise<Result> {
    const { log } = this.scope;
    const left = Math.min(this.maximum, this.timeLeft);
    for (const listener of this.listeners) listener();
    if (left <= 0) throw first;
    log.warn(`The ${store} cannot be used, so the worker waits and tries again`, { error: first });
    const over = new AbortController();
    const timer = setTimeout(() => over.abort(), left);
    const signal = AbortSignal.any([this.scope.signal, over.signal]);
    this.waiting += 1;
    // A write that may have been applied must get its answer, or it could leave an intent without an effect.
    let mayBeApplied = !isUnsent(first);
    try {
      for (let failures = 1; ; failures += 1) {
        telemetry.metrics?.storeFailed(store);
        const losesNothing =
          method !== undefined && !this.hasWritten && (READS.includes(method) || !mayBeApplied);
        if (losesNothing && this.mayLeave?.() === true) throw first;
        try {
          await delay(backoff(failures, ...PAUSES), undefined, { signal });
          return await orAborted(request(), signal);
        } catch (error) {
          if (signal.aborted) throw first;
          if (outageOf(error) === undefined) throw error;
          mayBeApplied ||= !isUnsent(error);
        }
      }
    } finally {
      this.waiting -= 1;
      clearTimeout(timer);
    }
  }
}
