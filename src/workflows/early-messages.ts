/** Keeps signals and updates that arrive before a workflow's code has started and set its handlers. */
import { ApplicationFailure, ensureApplicationFailure } from '@temporalio/common';
import {
  CancellationScope,
  condition,
  setDefaultSignalHandler,
  setDefaultUpdateHandler,
} from '@temporalio/workflow';
import type { EarlySignal } from '../core/task/workflow-settings';
import { findUpdateHandler } from './sdk-activator';

/** Removes the signals that have no handler yet, and returns them. */
export function takeSignals(): EarlySignal[] {
  const signals: EarlySignal[] = [];
  setDefaultSignalHandler((name, ...args) => void signals.push({ name, args }));
  setDefaultSignalHandler(undefined);
  return signals;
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
  const entry = findUpdateHandler(name);
  if (entry === undefined) throw ApplicationFailure.nonRetryable(`No registered handler for update: ${name}`);
  try {
    entry.validator?.(...args);
  } catch (error) {
    throw ensureApplicationFailure(error);
  }
  return entry.handler(...args);
}
