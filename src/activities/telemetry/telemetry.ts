import type { Tracer } from '@opentelemetry/api';
import type { Metrics } from './metrics';

export interface Tracing {
  readonly tracer: Tracer;
  /** True if spans contain prompts, answers, tool data and error messages. */
  readonly capturesContent: boolean;
  /** Share of the traces without a caller that are sampled, from 0 to 1. */
  readonly ratio: number;
}

interface Telemetry {
  tracing?: Tracing | undefined;
  metrics?: Metrics | undefined;
  /** True if log entries get their task and step. */
  hasJsonLogs?: boolean;
  /** True if a worker has encryption keys or a user's payload codec. */
  hasCodec?: boolean;
}

/** The telemetry of this process, which workers turn on. OpenTelemetry and Temporal's runtime are also global. */
export const telemetry: Telemetry = {};

/** True if data is stored encrypted. Log entries must then not contain prompts, inputs or outputs. */
export function hidesContent(): boolean {
  return telemetry.hasCodec ?? Boolean(process.env['CADRE_ENCRYPTION_KEYS']);
}

export function isTelemetryOn(): boolean {
  return telemetry.tracing !== undefined || telemetry.metrics !== undefined || telemetry.hasJsonLogs === true;
}
