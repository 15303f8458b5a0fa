/** Turns tracing on for this process: with the application's provider, or with the `OTEL_*` variables. */
import type * as hooks from '@opentelemetry/context-async-hooks';
import { Runtime } from '@temporalio/worker';
import { telemetry } from '../../activities/telemetry/telemetry';
import { findRegistry } from '../../util/otel-api';
import { followContext, registerContextManager, registerProvider } from './otel-registry';
import type * as traceExport from './trace-export';
import { capturesContent, exporterKind, rootRatio } from './trace-settings';
import { LATE, within } from '../../util/waiting';

let provider: traceExport.FlushingProvider | undefined;
let hasReadEnvironment = false;

/** Does nothing if tracing is already on, or if nothing asks for it. */
export function startTracing(): void {
  if (provider !== undefined) return;
  provider = registeredProvider() ?? providerOfEnvironment();
  if (provider === undefined) return;
  if (findRegistry()?.context === undefined) {
    const { AsyncLocalStorageContextManager } = require('@opentelemetry/context-async-hooks') as typeof hooks;
    registerContextManager(new AsyncLocalStorageContextManager().enable());
  }
  telemetry.tracing = {
    tracer: followContext(provider.getTracer('cadre')),
    capturesContent: capturesContent(process.env),
    ratio: rootRatio(process.env),
  };
}

/** Exports the ended spans, and waits for at most `limit` ms. Never rejects. */
export async function flushTraces(limit: number): Promise<void> {
  if (provider?.forceFlush === undefined) return;
  // The exporter reports its own failures.
  const flushed = provider.forceFlush().catch(() => undefined);
  if ((await within(flushed, limit)) === LATE) warn(`Spans were not exported within ${Math.round(limit)} ms`);
}

/** The API wraps the registered provider in a proxy that cannot flush. */
function registeredProvider(): traceExport.FlushingProvider | undefined {
  const proxy: (traceExport.FlushingProvider & { getDelegate?(): traceExport.FlushingProvider }) | undefined =
    findRegistry()?.trace;
  return proxy?.getDelegate?.() ?? proxy;
}

function providerOfEnvironment(): traceExport.FlushingProvider | undefined {
  const kind = hasReadEnvironment ? undefined : exporterKind(process.env, warn);
  hasReadEnvironment = true;
  if (kind === undefined) return undefined;
  const made = (require('./trace-export') as typeof traceExport).exportingProvider(kind, warn);
  // Spans that agents and libraries start then go to the same exporter.
  registerProvider(made);
  return made;
}

function warn(message: string): void {
  Runtime.instance().logger.warn(message);
}
