import { CadreError } from '../../core/errors/failures';
import { TIMER_MAXIMUM } from '../../util/waiting';

/** The time limit of a step that applies to each of its calls. The worker keeps it, because Temporal cannot restart one. */
export class CallTimer {
  /** Rejects with OutOfTime when the time is over. */
  readonly expired: Promise<never>;
  private timer: NodeJS.Timeout | undefined;
  private hasWaited = false;

  constructor(limit: number, signal: AbortSignal) {
    this.expired = new Promise((_resolve, reject) => {
      const message = `A call of a model or a tool took longer than ${limit / 1000} s without progress`;
      const expire = (): void =>
        this.hasWaited ? this.restart() : reject(new CadreError('OutOfTime', message));
      this.timer = setTimeout(expire, Math.min(limit, TIMER_MAXIMUM));
    });
    this.expired.catch(() => undefined);
    // An aborted attempt may never end, as in `crashTest`. Its timer must not keep the process alive.
    if (signal.aborted) this.timer?.unref();
    else signal.addEventListener('abort', () => this.timer?.unref(), { once: true });
  }

  restart(): void {
    this.hasWaited = false;
    this.timer?.refresh();
  }

  /** Gives the call its time once more, because it has waited for a store. */
  extend(): void {
    this.hasWaited = true;
  }

  stop(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
  }
}
