/**
 * The breakers whose keys agents choose per request. There may be one per customer. So the worker checks the shared
 * state of such a breaker only while it has calls, and forgets it when it is idle.
 */
import type { BreakerSettings } from '../../core/breaker/settings';
import type { LocalBreaker } from './local-breaker';

/** Time in ms without a call after which a breaker is forgotten. Its shared state remains. */
const IDLE_MAXIMUM = 30 * 60_000;

interface Dependencies {
  readonly now: () => number;
  readonly make: (key: string, settings: BreakerSettings) => LocalBreaker;
  /** Reads the shared state. Never rejects, and takes at most a second. */
  readonly check: (key: string, breaker: LocalBreaker) => Promise<void>;
  /** Minimum time in ms between two checks of a breaker. */
  readonly interval: number;
}

interface Entry {
  readonly breaker: LocalBreaker;
  readonly firstCheck: Promise<void>;
  checkedAt: number;
}

export class ChosenBreakers {
  /** In the order of their last checks. */
  private readonly entries = new Map<string, Entry>();

  constructor(private readonly dependencies: Dependencies) {}

  get all(): LocalBreaker[] {
    return [...this.entries.values()].map(({ breaker }) => breaker);
  }

  /** Only the first calls wait for a check. */
  async find(key: string, settings: BreakerSettings): Promise<LocalBreaker> {
    const { now, make, check, interval } = this.dependencies;
    this.forgetIdle();
    let entry = this.entries.get(key);
    if (entry === undefined) {
      const breaker = make(key, settings);
      entry = { breaker, firstCheck: check(key, breaker), checkedAt: now() };
    } else if (now() - entry.checkedAt >= interval) {
      void check(key, entry.breaker);
      entry.checkedAt = now();
      this.entries.delete(key);
    }
    this.entries.set(key, entry);
    await entry.firstCheck;
    return entry.breaker;
  }

  private forgetIdle(): void {
    const oldest = this.dependencies.now() - IDLE_MAXIMUM;
    for (const [key, { checkedAt }] of this.entries) {
      if (checkedAt > oldest) return;
      this.entries.delete(key);
    }
  }
}
