/**
 * Handles Ctrl-C, SIGTERM and SIGHUP. The first signal asks the command to stop in order, and a second Ctrl-C
 * or SIGTERM ends the process at once. Only this file and `main.ts` end the process.
 */
import { EXIT } from './exit';

export interface Interrupt {
  /** Aborts at the first signal. */
  readonly signal: AbortSignal;
  /** Removes the signal handlers. */
  release(): void;
}

/**
 * Calls `first` at the first signal. At the second one, calls `beforeExit`, which may stop child processes
 * but must not wait.
 */
export function onInterrupt(first: () => void, beforeExit: () => void = () => undefined): Interrupt {
  const controller = new AbortController();
  const handle = (): void => {
    if (controller.signal.aborted) {
      beforeExit();
      process.exit(EXIT.interrupted);
    }
    controller.abort();
    first();
  };
  // When a terminal closes, both the shell and the system send SIGHUP. So a second SIGHUP must not end the
  // process at once.
  const hangUp = (): void => {
    if (!controller.signal.aborted) handle();
  };
  process.on('SIGINT', handle);
  process.on('SIGTERM', handle);
  process.on('SIGHUP', hangUp);
  return {
    signal: controller.signal,
    release() {
      process.off('SIGINT', handle);
      process.off('SIGTERM', handle);
      process.off('SIGHUP', hangUp);
    },
  };
}

/** Resolves when `signal` aborts. */
export function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
