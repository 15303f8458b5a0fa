import { proxySinks } from '@temporalio/workflow';
import { TELEMETRY_ACTIVITY, type TelemetrySinks } from '../core/tracing/task-trace';
import { workerHasActivity } from './sdk-activator';

const { cadreTelemetry } = proxySinks<TelemetrySinks>();

/** Returns the worker's sink, or undefined if its telemetry is off. No command may depend on the result. */
export function telemetrySink(): TelemetrySinks['cadreTelemetry'] | undefined {
  return workerHasActivity(TELEMETRY_ACTIVITY) ? cadreTelemetry : undefined;
}
