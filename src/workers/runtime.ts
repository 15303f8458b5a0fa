import { ApplicationFailure } from '@temporalio/common';
import {
  DefaultLogger,
  type LogEntry,
  type LogLevel,
  type MetricsExporterConfig,
  Runtime,
  makeTelemetryFilterString,
} from '@temporalio/worker';
import type { FailureType } from '../core/errors/failures';
import { omitUndefined } from '../core/values/omit-undefined';
import { hidesContent, telemetry } from '../activities/telemetry/telemetry';
import { logFormat, logLine } from './telemetry/log-line';

/** A warning of the SDK that is not logged: workers without workflows are intended. */
const AGENTS_ONLY = 'No workflows registered, not polling for workflow tasks';

/** A warning of the SDK's native code: the server has rejected a workflow task. */
const TASK_REJECTED = 'Error while completing workflow activation';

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
export function installRuntime(
  level: LogLevel,
  nativeLogs: 'forward' | 'console' = 'forward',
  metrics?: MetricsExporterConfig,
): void {
  const nativeLevel = level === 'TRACE' ? 'TRACE' : 'ERROR';
  install({ level, nativeLevel, nativeLogs, metrics, isShown: () => true });
}

/** Configures the runtime for a test. It logs errors, and rejected workflow tasks, which can make a test hang. */
export function installTestRuntime(): void {
  const isShown = ({ level, message }: LogEntry): boolean =>
    level === 'ERROR' || message.includes(TASK_REJECTED);
  install({ level: 'WARN', nativeLevel: 'WARN', nativeLogs: 'forward', metrics: undefined, isShown });
}

interface RuntimeSettings {
  readonly level: LogLevel;
  readonly nativeLevel: LogLevel;
  readonly nativeLogs: 'forward' | 'console';
  readonly metrics: MetricsExporterConfig | undefined;
  readonly isShown: (entry: LogEntry) => boolean;
}

function install({ level, nativeLevel, nativeLogs, metrics, isShown }: RuntimeSettings): void {
  const format = logFormat();
  telemetry.hasJsonLogs = format === 'json';
  Runtime.install({
    logger: new DefaultLogger(level, (entry) => {
      if (entry.message === AGENTS_ONLY || isHandingBack(entry.meta?.['error'])) return;
      if (isShown(entry)) process.stderr.write(logLine(entry, format, hidesContent()));
    }),
    telemetryOptions: {
      ...omitUndefined({ metrics }),
      logging: {
        ...(nativeLogs === 'forward' ? { forward: {} } : { console: format === 'json' ? { format } : {} }),
        filter: makeTelemetryFilterString({ core: nativeLevel, other: 'ERROR' }),
      },
    },
    shutdownSignals: [],
  });
}
