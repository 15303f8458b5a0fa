/**
 * Gives each attempt that fails or times out one warning with its step. The SDK logs the attempts that throw. It logs
 * a timeout only at the level DEBUG, and only if the attempt ends.
 */
import type { Context, Info } from '@temporalio/activity';
import { ApplicationFailure, ApplicationFailureCategory } from '@temporalio/common';
import type { ActivityInterceptorsFactory } from '@temporalio/worker';
import { isEnvelope } from '../../core/attempt/envelope';
import { omitUndefined } from '../../core/values/omit-undefined';
import { TIMER_MAXIMUM } from '../../util/waiting';

/** Time in ms by which the server's clock for an attempt may have started before the worker's. */
const HEAD_START = 2000;

export const logAttempts: ActivityInterceptorsFactory = (context) => {
  let step: string | undefined;
  return {
    inbound: {
      execute(input, next) {
        const [envelope] = input.args;
        if (!isEnvelope(envelope)) return next(input);
        step = envelope.step;
        return logTimeout(context, () => next(input));
      },
    },
    outbound: { getLogAttributes: (input, next) => next({ ...omitUndefined({ step }), ...input }) },
  };
};

async function logTimeout(context: Context, attempt: () => Promise<unknown>): Promise<unknown> {
  const { info, log, cancellationSignal: signal } = context;
  const limit = findTimeLimit(info);
  const began = performance.now();
  let isLogged = false;
  const warn = (): void => {
    const durationMs = Math.round(performance.now() - began);
    if (!isLogged) log.warn('An attempt has timed out', { durationMs });
    isLogged = true;
  };
  const timer = limit <= TIMER_MAXIMUM ? setTimeout(warn, limit).unref() : undefined;
  const onAbort = (): void => {
    const { timedOut = false, notFound = false } = context.cancellationDetails ?? {};
    // The server also forgets the attempts of a task that was cancelled or has ended.
    const isNearLimit = performance.now() - began > Math.max(limit - HEAD_START, limit / 2);
    if (timedOut || (notFound && isNearLimit)) warn();
    clearTimeout(timer);
  };
  signal.addEventListener('abort', onAbort);
  try {
    const result = await attempt();
    // An attempt that blocks the event loop ends before its timer fires.
    if (!signal.aborted && performance.now() - began > limit) warn();
    return result;
  } catch (error) {
    // The SDK logs no second warning for this category.
    if (isLogged && error instanceof ApplicationFailure)
      Object.assign(error, { category: ApplicationFailureCategory.BENIGN });
    throw error;
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', onAbort);
  }
}

/** Returns the longest duration of the attempt in ms. A limit of 0 means none. */
function findTimeLimit(info: Info): number {
  const sinceFirst = Math.max(0, info.currentAttemptScheduledTimestampMs - info.scheduledTimestampMs);
  const ofAllAttempts = (info.scheduleToCloseTimeoutMs || Infinity) - sinceFirst;
  return Math.min(info.startToCloseTimeoutMs || Infinity, ofAllAttempts);
}
