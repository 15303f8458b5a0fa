import type { LogLevel } from '@temporalio/worker';

const LEVELS: readonly LogLevel[] = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR'];

/**
 * Returns the minimum level of log messages from the SDK's worker: `LOG_LEVEL`, or `fallback` if it is not
 * set.
 */
export function logLevel(fallback: LogLevel): LogLevel {
  const wanted = process.env['LOG_LEVEL']?.toUpperCase();
  return LEVELS.find((level) => level === wanted) ?? fallback;
}
