import {
  allHandlersFinished,
  condition,
  makeContinueAsNewFunc,
  setCurrentDetails,
  setHandler,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import {
  type BreakerStart,
  type KeyedBreaker,
  breakerMemo,
  breakerStart,
  readBreakerMemo,
} from '../../core/breaker/start';
import { breakerQuery, operateUpdate, reportUpdate } from '../messages';
import type { BreakerEvent, BreakerState } from '../../core/breaker/breaker';
import { breakerDetails, formatOpenLabel } from '../../core/breaker/details';
import {
  type BreakerReply,
  commandEvents,
  foldBreaker,
  readCommand,
  readReport,
  replyTo,
  reportEvents,
} from '../../core/breaker/report';
import { withApplicationFailure } from '../../core/errors/failure-info';
import type { Resume } from '../../core/task/resume-input';
import { sleepOrUntil } from '../sleep-or-until';
import { isHistoryLong } from '../history-bound';
import { patched } from '../patches';

/**
 * The circuit breaker that all workers of a cadre share for one key. Workers report how their calls went,
 * once some have failed, and ask whether they may call. The workflow ends when it has been closed and idle
 * for a while. The next worker that needs it starts it again. Fails as InputInvalid if the input is not valid
 * for a breaker.
 */
export async function breaker(start: BreakerStart): Promise<void> {
  const run = new BreakerRun(start);
  setHandler(reportUpdate, (report) => run.report(report), {
    validator: (report) => run.checkReport(report),
    description: 'Results of the calls of a worker, and the number of calls that it asks permission for',
  });
  setHandler(operateUpdate, (command) => run.operate(command), {
    validator: (command) => run.checkCommand(command),
    description: 'Trips, resets, isolates or releases the breaker, with a note',
  });
  setHandler(breakerQuery, () => run.keyed, { description: "The breaker's key and state" });
  await run.execute();
}

/** A closed breaker ends after this time without a report, in ms. */
const QUIET = 10 * 60 * 1000;
/** Length in ms of the timer whose label says that the breaker is open. Another one follows it. */
const LABEL_TIME = 30 * 24 * 60 * 60 * 1000;

/**
 * One run of a breaker. Decides when to end and when to continue as new. `core/breaker/breaker.ts` interprets
 * the reports.
 *
 * 1. No timer changes the state: each request checks whether the cooldown or a probe has expired.
 * 2. The next run takes over the permits of running probes, so that no permit is granted twice.
 */
class BreakerRun {
  private current: KeyedBreaker;
  private heard = Date.now();

  constructor(start: unknown) {
    this.current = withApplicationFailure(() => breakerStart(start, () => patched('keeps-permits')));
    this.show();
  }

  get keyed(): KeyedBreaker {
    return this.current;
  }

  checkReport(candidate: unknown): void {
    withApplicationFailure(() => readReport(candidate));
  }

  report(candidate: unknown): BreakerReply {
    const report = readReport(candidate);
    const before = this.current.state;
    const now = Date.now();
    const after = this.record(reportEvents(report, before, now, Math.random()));
    return replyTo(before, after, now, report.wanted);
  }

  checkCommand(candidate: unknown): void {
    withApplicationFailure(() => readCommand(candidate, this.current.state));
  }

  operate(candidate: unknown): BreakerState {
    const command = readCommand(candidate, this.current.state);
    return this.record(commandEvents(command, Date.now(), Math.random()));
  }

  /**
   * Runs until the breaker has been closed and idle for {@link QUIET}. Continues as new before the history
   * grows long.
   */
  async execute(): Promise<void> {
    for (;;) {
      await this.waitWhileOpen();
      await this.quiet();
      await condition(allHandlersFinished);
      if (this.isLong()) await this.continueAsNew();
      if (this.isClosed() && Date.now() >= this.heard + QUIET) return;
    }
  }

  /** Resolves when the breaker is closed, or when the history is long. */
  private async waitWhileOpen(): Promise<void> {
    const isOver = (): boolean => this.isClosed() || this.isLong();
    // The Web UI shows the label of a timer on the workflow's first page, and needs no worker for that.
    while (this.showsOpen() && !this.isLong()) {
      const label = formatOpenLabel(this.current.state);
      await sleepOrUntil(LABEL_TIME, label, () => isOver() || formatOpenLabel(this.current.state) !== label);
    }
    await condition(isOver);
  }

  private showsOpen(): boolean {
    return !this.isClosed() && patched('shows-open-breaker');
  }

  /** Resolves when the idle time may be over, when the breaker opens, or when the history is long. */
  private async quiet(): Promise<void> {
    const left = this.heard + QUIET - Date.now();
    await sleepOrUntil(left, 'ends if closed and quiet', () => this.isLong() || this.showsOpen());
  }

  private isClosed(): boolean {
    return this.current.state.phase.kind === 'closed';
  }

  private isLong(): boolean {
    const probing = this.current.state.phase.kind === 'halfOpen';
    return isHistoryLong(probing ? 'probingBreaker' : 'breaker');
  }

  private continueAsNew(): Promise<never> {
    const { workflowId, runId } = workflowInfo();
    const resume: Resume<KeyedBreaker> & { keepsPermits: true } = {
      keepsPermits: true,
      snapshot: this.current,
      origin: { kind: 'continuedAsNew', workflowId, runId },
      overrides: {},
    };
    const memo = { ...breakerMemo(this.current) };
    return makeContinueAsNewFunc<(start: BreakerStart) => Promise<void>>({ memo })(resume);
  }

  private record(events: readonly BreakerEvent[]): BreakerState {
    const state = foldBreaker(this.current.state, events);
    this.current = { ...this.current, state };
    this.heard = Date.now();
    this.show();
    return state;
  }

  /**
   * Updates the details and the memo. Each memo update costs an event, so the memo has only the fields that
   * clients search for.
   */
  private show(): void {
    const { key, state } = this.current;
    setCurrentDetails(breakerDetails(key, state, Date.now()));
    const { memo } = workflowInfo();
    if (readBreakerMemo(memo)?.kind !== state.phase.kind) upsertMemo(breakerMemo(this.current));
  }
}
