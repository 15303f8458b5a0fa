/**
 * Contents of the next report to the shared breaker. An unanswered report may have been counted, so its calls
 * are sent again, marked as repeats.
 */
import type { ProbeEnd } from '../../core/breaker/breaker';
import { type BreakerReport, reportedError } from '../../core/breaker/report';
import type { BreakerSettings } from '../../core/breaker/settings';
import {
  type CallGroup,
  EMPTY_WINDOW,
  type Window,
  addCalls,
  currentWindow,
} from '../../core/breaker/window';
import { omitUndefined } from '../../core/values/omit-undefined';

/** Calls and refusals of one report. */
interface Counts {
  readonly turn: number;
  readonly calls: Window;
  readonly refused: number;
  readonly failedRetries: number;
}

/** Parts of a report that are put back if there is no answer. */
interface Taken extends Counts {
  readonly ended: BreakerReport['probes'];
  readonly pausedUntil: number | undefined;
  readonly turnedAway: BreakerReport['turnedAway'];
}

/** Maximum number of unanswered reports to remember. Calls of older ones may count twice. */
const LOST_MAXIMUM = 20;

export class Unreported {
  /** True if the next report must be sent at once. */
  isUrgent = false;
  private calls: Window = EMPTY_WINDOW;
  /** Error of the last failed call. */
  private error: string | undefined;
  private ended: { permit: string; end: ProbeEnd }[] = [];
  /** End of the pause that the provider asked for. */
  private pause: number | undefined;
  /** Smallest number of other calls that were under way when the provider rejected one as too many. */
  private limit: BreakerReport['turnedAway'];
  private refused = 0;
  private failedRetries = 0;
  /** Number of reports so far. */
  private turn = 0;
  /** Unanswered reports, oldest first. */
  private lost: readonly Counts[] = [];
  /** Permits from the shared breaker whose calls have not ended. */
  private readonly permits = new Set<string>();

  constructor(
    private readonly settings: BreakerSettings,
    private readonly worker: string,
    private readonly now: () => number,
  ) {}

  get hasCalls(): boolean {
    return this.calls.calls > 0;
  }

  get pausedUntil(): number | undefined {
    return this.pause;
  }

  get turnedAway(): boolean {
    return this.limit !== undefined;
  }

  addCalls(calls: CallGroup): void {
    this.calls = addCalls(this.calls, calls, this.settings.window, this.now());
  }

  addFailedRetry(): void {
    this.failedRetries += 1;
    this.isUrgent = true;
  }

  addError(message: string): void {
    this.error = reportedError(message);
  }

  addPause(until: number): void {
    this.pause = Math.max(until, this.pause ?? 0);
    this.isUrgent = true;
  }

  /** Adds a call that the provider rejected while `beside` other calls were under way. */
  addTurnedAway(beside: number): void {
    this.limit = { beside: Math.min(beside, this.limit?.beside ?? beside) };
    this.isUrgent = true;
  }

  addRefusal(): void {
    this.refused += 1;
  }

  holdPermit(permit: string): void {
    this.permits.add(permit);
  }

  endPermit(permit: string, end: ProbeEnd): void {
    this.permits.delete(permit);
    this.ended.push({ permit, end });
    this.isUrgent = true;
  }

  /** Returns the next report. In it, `wanted` calls ask for admission. */
  take(wanted: number): { readonly report: BreakerReport; readonly taken: Taken } {
    this.turn += 1;
    const { turn, calls, refused, failedRetries, ended, pause: pausedUntil, limit: turnedAway } = this;
    const report = this.report(wanted);
    this.calls = EMPTY_WINDOW;
    this.refused = 0;
    this.failedRetries = 0;
    this.ended = [];
    this.pause = undefined;
    this.limit = undefined;
    this.isUrgent = false;
    return { report, taken: { turn, calls, refused, failedRetries, ended, pausedUntil, turnedAway } };
  }

  /**
   * Called when a report was answered. The shared breaker has then also counted the earlier, unanswered
   * reports.
   */
  settle(): void {
    this.lost = [];
  }

  /** Called when a report got no answer. */
  putBack({ turn, calls, refused, failedRetries, ended, pausedUntil, turnedAway }: Taken): void {
    this.lost = this.withLost({ turn, calls, refused, failedRetries });
    this.ended.unshift(...ended);
    if (pausedUntil !== undefined) this.pause = Math.max(pausedUntil, this.pause ?? 0);
    this.limit ??= turnedAway;
    this.isUrgent = true;
  }

  private report(wanted: number): BreakerReport {
    const at = this.now();
    const { settings, error, ended, limit: turnedAway, pause, permits, turn, worker } = this;
    const current = (calls: Window): Window => currentWindow(calls, settings.window, at);
    const lost = this.lost.map((one) => ({ ...one, calls: current(one.calls) }));
    const repeats = lost.map(({ turn: of, calls, refused, failedRetries }) => ({
      turn: of,
      groups: calls.groups.length,
      refused,
      ...(failedRetries > 0 && { failedRetries }),
    }));
    const failedRetries = lost.reduce((sum, one) => sum + one.failedRetries, this.failedRetries);
    return {
      settings,
      calls: [...lost.map(({ calls }) => calls), current(this.calls)].flatMap((calls) => agesOf(calls, at)),
      ...omitUndefined({ error, failedRetries: failedRetries || undefined }),
      probes: ended,
      holds: { worker, turn, permits: [...permits] },
      ...(pause === undefined ? {} : { pacedFor: Math.max(0, pause - at) }),
      ...omitUndefined({ turnedAway }),
      refused: lost.reduce((sum, one) => sum + one.refused, this.refused),
      wanted,
      ...(repeats.length === 0 ? {} : { repeats }),
    };
  }

  /** Returns the unanswered reports, including `report`. Merges the two oldest if there are too many. */
  private withLost(report: Counts): readonly Counts[] {
    if (report.calls.calls === 0 && report.refused === 0 && report.failedRetries === 0) return this.lost;
    const all = [...this.lost, report];
    const [first, second, ...rest] = all;
    if (first === undefined || second === undefined || all.length <= LOST_MAXIMUM) return all;
    const calls = this.joined(first.calls, second.calls);
    const failedRetries = first.failedRetries + second.failedRetries;
    return [{ ...second, calls, refused: first.refused + second.refused, failedRetries }, ...rest];
  }

  private joined(before: Window, after: Window): Window {
    const at = this.now();
    return after.groups.reduce((window, group) => addCalls(window, group, this.settings.window, at), before);
  }
}

/** Returns calls with ages instead of times, because clocks differ. */
function agesOf({ groups }: Window, at: number): BreakerReport['calls'] {
  return groups.map(({ beganAt, endedAt, ...tally }) => ({
    ...tally,
    began: at - beganAt,
    ended: at - endedAt,
  }));
}
