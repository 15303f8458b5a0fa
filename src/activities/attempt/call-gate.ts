/**
 * Decides whether a call of an attempt may begin.
 *
 * 1. If the attempt must leave its worker, no outermost call begins. The attempt is handed back when its open calls are
 *    recorded. A nested call still begins, because the next attempt would repeat the call around it.
 * 2. A write begins only after Temporal has accepted a heartbeat. Otherwise it waits until Temporal accepts one, or
 *    until the attempt is aborted.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { backoff } from '../../core/time/backoff';
import { orAborted } from '../../core/time/or-aborted';
import { pause } from '../../util/waiting';
import type { AgentLog } from '../agent-log';
import type { Heartbeat } from './heartbeat';

export interface CallGateOptions {
  readonly signal: AbortSignal;
  readonly log: AgentLog;
  readonly heartbeat: Pick<Heartbeat, 'confirm' | 'send' | 'isStopped'>;
  /** Returns true if the attempt must not begin another outermost call. */
  readonly mustLeave: () => boolean;
  readonly hasFailed: () => boolean;
  /** Ends the attempt, so that another worker continues it. */
  readonly handBack: () => never;
  /** Called regularly while a write waits for Temporal. */
  readonly onWait: () => void;
}

/** First and longest pause between two heartbeats of a waiting write, in ms. */
const PAUSES = [200, 2000] as const;
/** Interval of `onWait` in ms. */
const WAIT_INTERVAL = 250;
/** A cancellation has aborted the attempt before this number of failed heartbeats. */
const FAILURES_BEFORE_WARNING = 6;

/** The gate through which the current code has entered a call. */
const INSIDE = new AsyncLocalStorage<CallGate>();

export class CallGate {
  private readonly open = new Set<Promise<unknown>>();
  /** The open calls that have sent nothing yet. */
  private readonly unsent = new Set<unknown>();

  constructor(private readonly options: CallGateOptions) {}

  /**
   * Runs `call`, which includes the recording of its result. Throws HandedBack. The call may first wait, as for a
   * budget, so it must call `checkAgain` just before it sends anything.
   */
  async run<Result>(call: (checkAgain: () => void) => Promise<Result>): Promise<Result> {
    const { mustLeave, handBack } = this.options;
    const isOutermost = INSIDE.getStore() !== this;
    if (isOutermost && mustLeave()) {
      await this.waitForOpenCalls();
      handBack();
    }
    const checkAgain = (): void => {
      // The calls of one answer may wait for each other, so all begin if one has begun.
      const isFirst = this.unsent.size === this.open.size;
      if (isOutermost && isFirst && mustLeave()) handBack();
      this.unsent.delete(call);
    };
    this.unsent.add(call);
    return this.keepOpen(() => call(checkAgain).finally(() => this.unsent.delete(call)));
  }

  /** Runs `work`, and hands the attempt back only after its end. */
  async keepOpen<Result>(work: () => Promise<Result>): Promise<Result> {
    const running = INSIDE.run(this, work);
    this.open.add(running);
    try {
      return await running;
    } finally {
      this.open.delete(running);
    }
  }

  /** Throws HandedBack if the attempt must leave, and no call is open. */
  leaveIfIdle(): void {
    if (this.open.size === 0 && this.options.mustLeave()) this.options.handBack();
  }

  /** Resolves when a write may begin. Rejects with the reason of the attempt's signal. */
  async confirmWrite(): Promise<void> {
    const { signal, onWait, hasFailed } = this.options;
    const timer = setInterval(onWait, WAIT_INTERVAL);
    try {
      await orAborted(this.waitForConfirmation(), signal);
    } finally {
      clearInterval(timer);
    }
    signal.throwIfAborted();
    if (hasFailed()) throw new Error('The write did not begin, because its attempt has ended');
  }

  private async waitForConfirmation(): Promise<void> {
    const { signal, heartbeat, log } = this.options;
    for (let failures = 1; !signal.aborted; failures += 1) {
      // The agent has ended without awaiting this write. Temporal answers no more heartbeats.
      if (heartbeat.isStopped) return;
      try {
        return await heartbeat.confirm();
      } catch (error) {
        if (failures === FAILURES_BEFORE_WARNING)
          log.warn('A write waits, because Temporal has not confirmed that its step still runs', { error });
      }
      // If Temporal has refused, the SDK learns that from its own heartbeat, and aborts the signal with the cause.
      if (!heartbeat.isStopped) heartbeat.send();
      await pause(backoff(failures, ...PAUSES), signal);
    }
  }

  private async waitForOpenCalls(): Promise<void> {
    while (this.open.size > 0) await orAborted(Promise.allSettled(this.open), this.options.signal);
  }
}
