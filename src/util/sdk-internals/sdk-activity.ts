/** The private API of Temporal's SDK that activities use. `sdk-client.ts` has the rules of this folder. */
import { Context, type Info, asyncLocalStorage } from '@temporalio/activity';

/** The parts in which the context of nested work differs from that of its activity. */
export interface NestedContext {
  readonly info: Info;
  readonly signal: AbortSignal;
  readonly onHeartbeat: (details: unknown) => void;
  readonly cancellation: { readonly details?: NonNullable<Context['cancellationDetails']> };
}

/** Returns undefined outside of an activity. The SDK's `activityInfo` throws there. */
export function findActivityInfo(): Info | undefined {
  return asyncLocalStorage.getStore()?.info;
}

/** Returns undefined outside of an activity. The SDK's `Context.current` throws there. */
export function findActivity(): Context | undefined {
  return asyncLocalStorage.getStore();
}

/** Returns a context for work that runs inside the activity `host`. */
export function makeNestedContext(
  host: Pick<Context, 'cancelled' | 'log' | 'metricMeter'>,
  nested: NestedContext,
): Context {
  const { info, signal, onHeartbeat, cancellation } = nested;
  const { cancelled, log, metricMeter } = host;
  return new Context(info, cancelled, signal, onHeartbeat, undefined, log, metricMeter, cancellation);
}

/** Calls `work`, in which `Context.current()` returns `context`. */
export function runInContext<Given, Result>(
  context: Context,
  work: (given: Given) => Result,
  given: Given,
): Result {
  return asyncLocalStorage.run(context, work, given);
}

/** Returns true if the SDK exports the storage of the current context. */
export function hasContextStorage(): boolean {
  return (asyncLocalStorage as unknown) !== undefined;
}
