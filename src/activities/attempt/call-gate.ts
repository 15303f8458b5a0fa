/**
 * Decides whether a call of an attempt may begin.
 *
 * 1. If the attempt must leave its worker, it is handed back before its next call.
 *    While a call is running, others still begin: it may wait for a nested call, or for a call of the same answer.
 * 2. A write begins only after Temporal has accepted a heartbeat. Otherwise it waits until Temporal accepts one, or
 *    until the attempt is aborted.
 * 3. If the writes of the task wait for a late undo, the attempt is handed back before its first write.
 */
import { setImmediate } from 'node:timers/promises';
import { backoff } from '../../core/time/backoff';
import { orAborted } from '../../core/time/or-aborted';
import { pause } from '../../util/waiting';
import type { AgentLog } from '../agent-log';
import type { Heartbeat } from './heartbeat';

export interface CallGateOptions {
  readonly signal: AbortSignal;
  readonly log: AgentLog;
  readonly heartbeat: Pick<Heartbeat, 'confirm' | 'send' | 'isStopped'>;
  /** Returns true if the attempt must continue on another worker. */
  readonly mustLeave: () => boolean;
  readonly hasFailed: () => boolean;
  /** Ends the attempt, so that another worker continues it. */
  readonly handBack: () => never;
  /** Present if no write may begin. Ends the attempt, so that its step waits. */
  readonly holdWrite?: (() => never) | undefined;
  /** Called regularly while a write waits for Temporal. */
  readonly onWait: () => void;
}

/** First and longest pause between two heartbeats of a waiting write, in ms. */
const PAUSES = [200, 2000] as const;
/** Interval of `onWait` in ms. */
const WAIT_INTERVAL = 250;
/** A cancellation has aborted the attempt before this number of failed heartbeats. */
const FAILURES_BEFORE_WARNING = 6;

export class CallGate {
  /** Number of calls that have begun, and are not recorded yet. */
  private running = 0;
  private readonly confirming = new Set<Promise<void>>();

  constructor(private readonly options: CallGateOptions) {}

  /** Throws HandedBack if the attempt must leave, and no call is running. */
  leaveIfIdle(): void {
    if (this.running === 0 && this.options.mustLeave()) this.options.handBack();
  }

  /** Keeps the attempt on this worker until the returned function is called. */
  enter(): () => void {
    this.running += 1;
    return () => {
      this.running -= 1;
    };
  }

  /**
   * Resolves when a write may begin. Rejects with the reason of the attempt's signal, or with the error of `prepare`.
   * `prepare` runs before the heartbeat, because the attempt may time out during it.
   */
  async confirmWrite(prepare?: () => Promise<void> | undefined): Promise<void> {
    const { signal, onWait, hasFailed, holdWrite } = this.options;
    holdWrite?.();
    const timer = setInterval(onWait, WAIT_INTERVAL);
    const confirm = (): Promise<void> => this.waitForConfirmation();
    const confirmation = orAborted(prepare?.()?.then(confirm) ?? confirm(), signal);
    this.confirming.add(confirmation);
    try {
      await confirmation;
    } finally {
      this.confirming.delete(confirmation);
      clearInterval(timer);
    }
    signal.throwIfAborted();
    if (hasFailed()) throw new Error('The write did not begin, because its attempt has ended');
  }

  /** Lets the waiting writes begin first, so that the calls of an answer keep their order. */
  async waitForWrites(): Promise<void> {
    if (this.confirming.size === 0) return;
    await Promise.allSettled(this.confirming);
    await setImmediate();
  }

  private async waitForConfirmation(): Promise<void> {
    const { signal, heartbeat, log } = this.options;
    for (let failures = 1; !signal.aborted; failures += 1) {
      // Temporal answers no more heartbeats after the end of the attempt.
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
}
