/**
 * Loads OpenTelemetry's API on first use, so that processes without tracing never load it.
 *
 * An application may have its own copy of the API. A copy ignores everything that an older one has registered, and
 * cannot register next to another version. So Cadre reads the provider and the context from the shared registry.
 */
import type * as Api from '@opentelemetry/api';

interface Registry {
  trace?: Api.TracerProvider;
  context?: Api.ContextManager;
}

const REGISTRY = Symbol.for('opentelemetry.js.api.1');

let loaded: typeof Api | undefined;

export function otelApi(): typeof Api {
  return (loaded ??= require('@opentelemetry/api') as typeof Api);
}

/** Returns the global object that all copies of the API share. The first registration creates it. */
export function findRegistry(): Registry | undefined {
  return (globalThis as { [REGISTRY]?: Registry })[REGISTRY];
}

export function readActiveContext(): Api.Context {
  return findRegistry()?.context?.active() ?? otelApi().ROOT_CONTEXT;
}

export function runInContext<Result>(context: Api.Context, work: () => Result): Result {
  const manager = findRegistry()?.context;
  return manager === undefined ? work() : manager.with(context, work);
}

/** Does not load the API if the process has no context manager. */
export function readActiveSpan(): Api.SpanContext | undefined {
  const context = findRegistry()?.context?.active();
  return context && otelApi().trace.getSpanContext(context);
}
