/**
 * The server's answer to a renewal: the lease is still held, the leader is asked to resign, or the term is
 * over.
 */
export type Renewal = 'held' | 'handOver' | 'gone';

/**
 * Why a lease ended. `handOver`: the leader was asked to resign. `lost`: the lease was not renewed in time,
 * or the term is over.
 */
export type LeaseEnd = 'handOver' | 'lost';

export interface LeaseOptions {
  /** Asks the server to renew the lease. Rejects if there is no answer within `timeout` ms. */
  readonly renew: (timeout: number) => Promise<Renewal>;
  /** Duration of the lease in ms, counted from when a renewal is sent. */
  readonly duration: number;
  /** Time from the sending of a successful renewal to the next renewal, in ms. */
  readonly interval: number;
  /** Time between attempts while a renewal is overdue, in ms. */
  readonly retryInterval: number;
  /** A monotonic clock, in ms. */
  readonly now?: () => number;
}

/**
 * The leader's view of its lease, which is held from the first successful renewal. Each renewal counts from
 * when it was sent, so the lease expires here before it expires on the server. A process that was paused
 * notices the expiry at its next check.
 */
export class Lease {
  /** Resolves when the lease has ended. Never rejects. */
  readonly ended: Promise<LeaseEnd>;
  /** Ends the lease for the reason `how`, unless it has already ended. Returns the actual reason. */
  readonly end: (how: LeaseEnd) => Promise<LeaseEnd>;
  private readonly now: () => number;
  private timer: NodeJS.Timeout | undefined;
  /** Time at which the last successful renewal was sent. */
  private renewedAt = Number.NEGATIVE_INFINITY;
  private over = false;
  private renewing = false;

  constructor(private readonly options: LeaseOptions) {
    this.now = options.now ?? (() => performance.now());
    const { promise, resolve } = Promise.withResolvers<LeaseEnd>();
    this.ended = promise;
    this.end = (how) => {
      this.release();
      resolve(how);
      return this.ended;
    };
  }

  /**
   * Renews the lease for the first time, then regularly until it ends. The lease is not held before the first
   * answer, because a paused process may receive the term long after the server granted it.
   */
  async begin(): Promise<void> {
    await this.renewWithin(this.options.duration);
    if (this.timer === undefined) this.renewAfter(this.options.retryInterval);
  }

  /** True until the last renewal expires. */
  held(): boolean {
    return !this.over && this.now() - this.renewedAt < this.options.duration;
  }

  /** Stops renewing the lease. It then expires on the server. */
  release(): void {
    this.over = true;
    clearTimeout(this.timer);
  }

  /** Replaces the pending timer. */
  private renewAfter(delay: number): void {
    clearTimeout(this.timer);
    if (!this.over) this.timer = setTimeout(() => void this.renew(), Math.max(0, delay));
  }

  private async renew(): Promise<void> {
    if (this.over) return;
    if (!this.held()) {
      void this.end('lost');
      return;
    }
    this.renewAfter(this.options.retryInterval);
    if (this.renewing) return;
    this.renewing = true;
    await this.renewWithin(this.renewedAt + this.options.duration - this.now());
    this.renewing = false;
  }

  private async renewWithin(timeout: number): Promise<void> {
    const sentAt = this.now();
    try {
      const renewal = await this.options.renew(timeout);
      if (renewal === 'held') {
        this.renewedAt = sentAt;
        this.renewAfter(sentAt + this.options.interval - this.now());
      } else void this.end(renewal === 'gone' ? 'lost' : 'handOver');
    } catch {
      // The next renewal tries again while the lease is held.
    }
  }
}
