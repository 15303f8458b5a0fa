/**
 * Logs once when a dependency of the worker stops working, and once when it works again.
 *
 * 1. An outage ends only after a success that no failure follows for {@link SETTLE_TIME}. So a dependency that fails
 *    some of its calls has one outage.
 * 2. The subject and the cause are in the message, which encryption does not hide. They must have no content.
 */

/** Time in ms. */
export const SETTLE_TIME = 30_000;
/** Maximum number of open outages. The one whose last failure is oldest is forgotten first. */
export const OUTAGES_MAXIMUM = 256;

interface WarningLog {
  warn(message: string, attributes?: Record<string, unknown>): void;
}

interface Outage {
  readonly began: number;
  failures: number;
  /** Runs from the first success after the last failure. */
  recovery?: NodeJS.Timeout | undefined;
}

export class OutageLog {
  private readonly outages = new Map<string, Outage>();

  /** `log`: undefined while the process has no worker. */
  constructor(public log?: WarningLog) {}

  /** `subject` identifies the dependency and starts the message, such as `The model openai/gpt-6-luna`. */
  noteFailure(subject: string, cause: string, attributes: Record<string, unknown> = {}): void {
    if (this.log === undefined) return;
    const known = this.outages.get(subject);
    if (known === undefined) this.log.warn(`${subject} does not work: ${cause}`, attributes);
    const { began = performance.now(), failures = 0 } = known ?? {};
    this.forget(subject);
    this.outages.set(subject, { began, failures: failures + 1 });
    const [oldest = subject] = this.outages.keys();
    if (this.outages.size > OUTAGES_MAXIMUM) this.forget(oldest);
  }

  noteSuccess(subject: string): void {
    const outage = this.outages.get(subject);
    if (outage === undefined || outage.recovery !== undefined) return;
    const outageMs = Math.round(performance.now() - outage.began);
    const recover = (): void => {
      this.forget(subject);
      this.log?.warn(`${subject} works again`, { outageMs, failures: outage.failures });
    };
    outage.recovery = setTimeout(recover, SETTLE_TIME).unref();
  }

  private forget(subject: string): void {
    clearTimeout(this.outages.get(subject)?.recovery);
    this.outages.delete(subject);
  }
}

/** The outages of this process. */
export const OUTAGES = new OutageLog();
