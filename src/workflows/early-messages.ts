/** Keeps signals and updates that arrive before a workflow's code has started and set its handlers. */
import { ApplicationFailure, ensureApplicationFailure } from '@temporalio/common';
import {
  CancellationScope,
  condition,
  setDefaultSignalHandler,
  setDefaultUpdateHandler,
} from '@temporalio/workflow';
// SDK 1.24 has no public function that calls a handler.
import type { EarlySignal } from '../core/task/workflow-settings';
import { getActivator } from './sdk-activator';

/** Removes the signals that have no handler yet, and returns them. */
export function takeSignals(): EarlySignal[] {
  const signals: EarlySignal[] = [];
  setDefaultSignalHandler((name, ...args) => void signals.push({ name, args }));
  setDefaultSignalHandler(undefined);
  return signals;
}

/** Queues signals of the previous run, in front of those of this run. */
export function restoreSignals(signals: readonly EarlySignal[]): void {
  const { bufferedSignals, payloadConverter } = getActivator();
  bufferedSignals.unshift(
    ...signals.map(({ name, args }) => ({
      signalName: name,
      input: args.map((one) => payloadConverter.toPayload(one)),
    })),
  );
}

/** Delays updates until `work` has ended. The SDK would reject them, because they have no handler yet. */
export async function delayUpdates<Result>(work: () => Promise<Result>): Promise<Result> {
  let ended = false;
  setDefaultUpdateHandler(async (name, ...args) => {
    // Conditions are checked when no other code can run, so the handlers are set by then.
    await CancellationScope.nonCancellable(() => condition(() => ended));
    return runUpdate(name, args);
  });
  try {
    return await work();
  } finally {
    setDefaultUpdateHandler(undefined);
    ended = true;
  }
}

function runUpdate(name: string, args: unknown[]): unknown {
  const { updateHandlers, defaultUpdateHandler } = getActivator();
  const entry = updateHandlers.get(name);
  if (entry === undefined) {
    if (defaultUpdateHandler !== undefined) return defaultUpdateHandler(name, ...args);
    throw ApplicationFailure.nonRetryable(`No registered handler for update: ${name}`);
  }
  try {
    entry.validator?.(...args);
  } catch (error) {
    throw ensureApplicationFailure(error);
  }
  return entry.handler(...args);
}
