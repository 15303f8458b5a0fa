/**
 * Sends a worker's reports to the shared breaker, one at a time, and repeats reports without an answer.
 * Events that happen in the meantime go into the next report. A call waits for an answer only if it asked the
 * breaker for admission.
 */
import { backoff } from '../../core/time/backoff';
import type { BreakerReply, BreakerReport } from '../../core/breaker/report';
import type { Unreported } from './unreported';

/** Sends a report to the shared breaker. Rejects if there is no answer in time. */
export type SendReport = (report: BreakerReport) => Promise<BreakerReply>;

export interface BreakerDependencies {
  /** Unique id of the worker. */
  readonly id: string;
  /** True if the server's clock may be far ahead of `now`. Only the shared breaker then knows whether a wait is over. */
  readonly skipsTime?: boolean;
  /** Monotonic clock in ms. */
  readonly now: () => number;
  /** Returns a random number from 0 to 1. */
  readonly random: () => number;
  /** Calls `work` after `wait` ms. Must not keep the process alive. */
  readonly later: (work: () => void, wait: number) => void;
}

/** Callbacks for the reports and their answers. */
export interface ExchangeListener<Asker> {
  /** Called before each report. */
  readonly beforeReport: () => void;
  /** Called with the answer to a report and the calls that asked in it. */
  readonly answered: (askers: readonly Asker[], reply: BreakerReply) => void;
  /** Called if a report gets no answer in time, with the calls that asked in it. */
  readonly unanswered: (askers: readonly Asker[]) => void;
}

/** Shortest wait in ms before an unanswered report is sent again. It doubles after each failure, up to the maximum. */
const RETRY_MINIMUM = 1000;
const RETRY_MAXIMUM = 30_000;

export class FleetExchange<Asker> {
  private askers: Asker[] = [];
  private exchanging: Promise<boolean> | undefined;
  private lastEnd = 0;
  private failures = 0;
  /** Present while an unanswered report waits to be sent again. */
  private resending: symbol | undefined;

  constructor(
    private readonly unreported: Unreported,
    private readonly sendReport: SendReport,
    private readonly dependencies: BreakerDependencies,
    private readonly listener: ExchangeListener<Asker>,
  ) {}

  /** Time when the last report was answered or timed out. */
  get endedAt(): number {
    return this.lastEnd;
  }

  /** Adds `asker` to the next report, which is sent now unless another report is under way. */
  ask(asker: Asker): void {
    this.askers.push(asker);
    this.send();
  }

  /** Reports urgent events at once, unless an unanswered report waits to be sent again. */
  reportUrgent(): void {
    if (this.unreported.isUrgent && this.resending === undefined) this.send();
  }

  /** Resolves when all events so far have been reported, or their report has timed out. */
  async delivered(): Promise<void> {
    // If a report was already under way, the events are in the next one.
    await this.exchanging;
    await this.exchanging;
  }

  /** Resolves when no report is under way. */
  async settled(): Promise<void> {
    while (this.exchanging !== undefined) await this.exchanging;
  }

  private send(): void {
    if (this.exchanging !== undefined) return;
    this.exchanging = this.exchange();
    void this.exchanging.then((answered) => {
      this.exchanging = undefined;
      if (this.askers.length > 0) return this.send();
      // Urgent events are reported at once. After a failure, the next report waits.
      if (!answered) this.resend();
      else if (this.unreported.isUrgent) this.send();
    });
  }

  private resend(): void {
    const turn = Symbol('resend');
    this.resending = turn;
    // Reports that have failed together at a busy breaker must not return together.
    const spread = 1 + this.dependencies.random() / 2;
    this.dependencies.later(
      () => {
        // If a call has asked for admission in the meantime, the report has already been sent.
        if (this.resending === turn) this.send();
      },
      backoff(this.failures, spread * RETRY_MINIMUM, RETRY_MAXIMUM),
    );
  }

  /** Sends one report. Resolves to true if it was answered. Never rejects. */
  private async exchange(): Promise<boolean> {
    this.listener.beforeReport();
    const { askers } = this;
    const { report, taken } = this.unreported.take(askers.length);
    this.askers = [];
    this.resending = undefined;
    try {
      const reply = await this.sendReport(report).finally(() => (this.lastEnd = this.dependencies.now()));
      this.failures = 0;
      this.unreported.settle();
      this.listener.answered(askers, reply);
      return true;
    } catch {
      this.unreported.putBack(taken);
      this.failures += 1;
      this.listener.unanswered(askers);
      return false;
    }
  }
}
