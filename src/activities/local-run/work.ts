/** Runs the attempts and pauses of one step or compensation inside another activity. */
import type { Context } from '@temporalio/activity';
import { TimeoutFailure } from '@temporalio/common';
import { type AttemptScope, type RowCallRecords, makeActivityScope } from '../attempt/scope';
import { makeNestedContext, runInContext } from '../../util/sdk-internals/sdk-activity';
import { TIMER_MAXIMUM } from '../../util/waiting';
import { makeGetterAdder } from '../../util/make-getter-adder';

const withDetails = makeGetterAdder('details');

/** The activity in which the work runs. */
export type HostActivity = Context;

/** The facts in which an attempt differs from the activity in which it runs. */
export interface AttemptInfo {
  readonly id: string;
  readonly agent: string;
  /** The id that the task has, or would have. */
  readonly task: string;
  /** Longest duration of the attempt in ms. */
  readonly timeout: number;
  /** Time in ms since 1970 beyond which no outage extends the attempt. Default: none. */
  readonly deadline?: number;
  readonly onHeartbeat: (details: unknown) => void;
}

export class Work {
  /** True once no further attempt may start. */
  isStopped = false;
  /** True if the work never continues. */
  isCancelled = false;
  private attempt: AbortController | undefined;
  private endPause: (() => void) | undefined;

  /** `isShielded`: true if a cancellation must not abort an attempt, as for pivots and compensations. */
  constructor(
    private readonly host: HostActivity,
    readonly isShielded: boolean,
    private readonly calls?: RowCallRecords,
    private readonly confirmHost?: () => Promise<void>,
  ) {}

  /** Ends a pause, and lets a running attempt finish. */
  stop(): void {
    this.isStopped = true;
    this.wake();
  }

  /** Stops the work and aborts a running attempt. */
  abort(reason: unknown): void {
    this.stop();
    this.attempt?.abort(reason);
  }

  /** Aborts the work for good. */
  cancel(reason: unknown): void {
    this.isCancelled = true;
    this.abort(reason);
  }

  wake(): void {
    this.endPause?.();
  }

  /** Waits for `ms`, or until the work is woken or stopped. */
  async pause(ms: number): Promise<void> {
    if (this.isStopped) return;
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      this.endPause = resolve;
      timer = setTimeout(resolve, Math.min(ms, TIMER_MAXIMUM));
    });
    clearTimeout(timer);
  }

  /** Returns true if `error` is the reason with which {@link abort} ended the last attempt. */
  wasAbortedWith(error: unknown): boolean {
    return this.isStopped && !(error instanceof TimeoutFailure) && this.attempt?.signal.reason === error;
  }

  /**
   * Runs `activity` with its own scope. Rejects with a TimeoutFailure if it takes too long. If the range has waited
   * for its store meanwhile, the time starts again, so that the attempt keeps the results that it has to write.
   */
  async run<Result>(info: AttemptInfo, activity: (scope: AttemptScope) => Promise<Result>): Promise<Result> {
    const controller = (this.attempt = new AbortController());
    const { signal } = controller;
    const { timeout, deadline = Infinity } = info;
    let timer: NodeJS.Timeout | undefined;
    let unwatch: (() => void) | undefined;
    try {
      return await new Promise<Result>((resolve, reject) => {
        const startTimer = (ms: number): void => {
          let hasWaited = false;
          unwatch?.();
          unwatch = this.calls?.storeWaits?.onWait(() => (hasWaited = true));
          const timeOut = (): void => {
            const left = deadline - Date.now();
            if (hasWaited && left > 0) return startTimer(Math.min(timeout, left));
            const late = new TimeoutFailure('The attempt took too long', undefined, 'START_TO_CLOSE');
            controller.abort(late);
            reject(late);
          };
          timer = setTimeout(timeOut, Math.min(ms, TIMER_MAXIMUM));
        };
        startTimer(timeout);
        runInContext(this.makeContext(info, signal), activity, this.makeScope(info, signal)).then(
          resolve,
          reject,
        );
      });
    } finally {
      clearTimeout(timer);
      unwatch?.();
    }
  }

  private makeScope({ agent, task, timeout, onHeartbeat }: AttemptInfo, signal: AbortSignal): AttemptScope {
    return {
      ...makeActivityScope(this.host),
      task,
      address: undefined,
      activityType: agent,
      // The request has the earlier attempts and their checkpoint.
      attempt: 1,
      lastHeartbeat: undefined,
      timeLimit: timeout,
      signal,
      heartbeatTimeout: undefined,
      heartbeat: onHeartbeat,
      confirmHeartbeat: () => this.confirm(),
      rowCalls: this.calls,
    };
  }

  private async confirm(): Promise<void> {
    // Temporal refuses each heartbeat of a cancelled host, but still waits for this work.
    if (this.isShielded && this.host.cancellationDetails?.cancelRequested) return;
    await this.confirmHost?.();
  }

  /** Returns the same facts as Temporal's `Context`, for agents that call `Context.current()` or `heartbeat`. */
  private makeContext({ id, agent, task, timeout, onHeartbeat }: AttemptInfo, signal: AbortSignal): Context {
    const { host } = this;
    const { heartbeatTimeoutMs: _heartbeatTimeoutMs, ...info } = host.info;
    return makeNestedContext(host, {
      info: {
        ...info,
        activityId: id,
        activityType: agent,
        attempt: 1,
        heartbeatDetails: undefined,
        startToCloseTimeoutMs: timeout,
        workflowExecution: { workflowId: task, runId: info.workflowExecution?.runId ?? '' },
      },
      signal,
      onHeartbeat,
      cancellation: withDetails(
        {},
        () => host.cancellationDetails as NonNullable<Context['cancellationDetails']>,
      ),
    });
  }
}
