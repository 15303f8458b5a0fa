import { ApplicationFailure } from '@temporalio/common';
import { DefaultLogger, type LogLevel, Runtime, makeTelemetryFilterString } from '@temporalio/worker';
import type { FailureType } from '../core/failures';

/** Formats log attributes for people: errors as text, and no task tokens. */
function readableAttribute(key: string, value: unknown): unknown {
  if (key === 'taskToken') return undefined;
  return value instanceof Error ? `${value.name}: ${value.message}` : value;
}

/** A warning of the SDK that is not logged: workers without workflows are intended. */
const AGENTS_ONLY = 'No workflows registered, not polling for workflow tasks';

/** True if a stopping worker or former leader has handed work back, which is not an error. */
function isHandingBack(error: unknown): boolean {
  return error instanceof ApplicationFailure && error.type === ('HandedBack' satisfies FailureType);
}

/**
 * Configures the SDK's process-wide runtime. It writes logs of `level` and above to standard error and leaves
 * signals to the caller. Call this once, before the first connection.
 *
 * With `nativeLogs: 'console'`, the native code prints its own logs. Use this if the process repeatedly closes
 * its last connection. The SDK then replaces the runtime, and never frees one that forwards its logs, which
 * leaks four file descriptors.
 */
export function installRuntime(level: LogLevel, nativeLogs: 'forward' | 'console' = 'forward'): void {
  Runtime.install({
    logger: new DefaultLogger(level, ({ level: of, message, meta }) => {
      if (message === AGENTS_ONLY || isHandingBack(meta?.['error'])) return;
      const attributes =
        meta === undefined || Object.keys(meta).length === 0
          ? ''
          : ` ${JSON.stringify(meta, readableAttribute)}`;
      process.stderr.write(`${new Date().toISOString()} ${of} ${message}${attributes}\n`);
    }),
    telemetryOptions: {
      logging: {
        ...(nativeLogs === 'forward' ? { forward: {} } : { console: {} }),
        filter: makeTelemetryFilterString({ core: level === 'TRACE' ? 'TRACE' : 'ERROR', other: 'ERROR' }),
      },
    },
    shutdownSignals: [],
  });
}
