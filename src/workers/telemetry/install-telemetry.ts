import type { LogLevel } from '@temporalio/worker';
import { MODEL_DURATION, STEP_DURATION } from '../../activities/telemetry/metrics';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { installRuntime } from '../runtime';
import { pickPort } from '../local-server/ports';

export interface TelemetryOptions {
  /** Minimum level of log entries. Default: `WARN`. */
  readonly logLevel?: LogLevel;
}

/** Upper bounds of the buckets of Cadre's histograms, in seconds. */
const BUCKETS = [0.01, 0.1, 0.5, 1, 2.5, 5, 10, 30, 60, 180, 600];

/**
 * Installs Temporal's runtime with Cadre's logger and with the metrics that the worker option `metrics` serves.
 * Call it once, before the first `NativeConnection`. The runtime handles no signals: call `worker.shutdown()`.
 */
export async function installTelemetry(options: TelemetryOptions = {}): Promise<void> {
  refuseUnknownOptions('installTelemetry', options, { logLevel: true });
  installRuntime(options.logLevel ?? 'WARN', 'forward', {
    prometheus: {
      bindAddress: `127.0.0.1:${await pickPort([])}`,
      useSecondsForDurations: true,
      histogramBucketOverrides: { [STEP_DURATION]: BUCKETS, [MODEL_DURATION]: BUCKETS },
    },
  });
}
