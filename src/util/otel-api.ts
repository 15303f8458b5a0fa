/** Loads OpenTelemetry's API on first use, so that processes without tracing never load it. */
import type * as Api from '@opentelemetry/api';

/** The global object in which all copies of the API find the registered provider and context manager. */
const REGISTRY = Symbol.for('opentelemetry.js.api.1');

let loaded: typeof Api | undefined;

export function otelApi(): typeof Api {
  return (loaded ??= require('@opentelemetry/api') as typeof Api);
}

/** True if this process has a global tracer provider (`trace`) or context manager (`context`). */
export function isRegistered(part: 'trace' | 'context'): boolean {
  return (globalThis as { [REGISTRY]?: Record<string, unknown> })[REGISTRY]?.[part] !== undefined;
}
