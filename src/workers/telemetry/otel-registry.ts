/** Registers a context manager and a tracer provider for all copies of OpenTelemetry's API in this process. */
import { createRequire } from 'node:module';
import type * as Api from '@opentelemetry/api';
import { findRegistry, otelApi, readActiveContext, runInContext } from '../../util/otel-api';

interface ProxyProvider extends Api.TracerProvider {
  setDelegate(provider: Api.TracerProvider): void;
}

/** The main file of the API up to version 1.9, or from version 1.10 on. */
const API_FILE = /@opentelemetry[\\/]api[\\/](?:build[\\/]src[\\/]index\.js|dist[\\/]index\.cjs)$/;

export function registerContextManager(manager: Api.ContextManager): void {
  const registry = findRegistry();
  if (registry === undefined) otelApi().context.setGlobalContextManager(manager);
  else registry.context = manager;
}

export function registerProvider(provider: Api.TracerProvider): void {
  const shared: Api.TracerProvider = { getTracer: (...scope) => followContext(provider.getTracer(...scope)) };
  const { trace } = otelApi();
  // A tracer that a module has created at its start asks only the proxy in the same copy.
  for (const copy of [otelApi(), ...listApiCopies()])
    (copy.trace.getTracerProvider() as ProxyProvider).setDelegate(shared);
  const registry = findRegistry();
  if (registry === undefined) trace.setGlobalTracerProvider(shared);
  else registry.trace = trace.getTracerProvider();
}

/** Returns a tracer that uses the registered context manager, even if the API of `tracer` ignores it. */
export function followContext(tracer: Api.Tracer): Api.Tracer {
  const startSpan: Api.Tracer['startSpan'] = (name, options, parent = readActiveContext()) =>
    tracer.startSpan(name, options, parent);
  const startActiveSpan = (name: string, ...rest: unknown[]): unknown => {
    const work = rest.pop() as (span: Api.Span) => unknown;
    const [options, parent = readActiveContext()] = rest as [Api.SpanOptions?, Api.Context?];
    const span = startSpan(name, options, parent);
    return runInContext(otelApi().trace.setSpan(parent, span), () => work(span));
  };
  return { startSpan, startActiveSpan };
}

/** From version 1.10 on, `import` and `require` get separate copies. */
function listApiCopies(): (typeof Api)[] {
  const load = createRequire(__filename);
  return Object.keys(load.cache)
    .filter((file) => API_FILE.test(file))
    .flatMap((file) => [file, file.replace(/\.cjs$/, '.mjs')])
    .map((file) => load(file) as typeof Api);
}
