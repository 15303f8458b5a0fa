import { proxySinks } from '@temporalio/workflow';
import { TELEMETRY_ACTIVITY, type TelemetrySinks } from '../core/tracing/task-trace';
import { maybeGetActivator } from './sdk-activator';

const { cadreTelemetry } = proxySinks<TelemetrySinks>();

/** Returns the worker's sink, or undefined if its telemetry is off. No command may depend on the result. */
export function telemetrySink(): TelemetrySinks['cadreTelemetry'] | undefined {
  return maybeGetActivator()?.registeredActivityNames.has(TELEMETRY_ACTIVITY) ? cadreTelemetry : undefined;
}
