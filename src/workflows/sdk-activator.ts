/**
 * The private API of Temporal's SDK that workflow code uses. Most of it is in the activator, which is the SDK's state of
 * the running workflow.
 *
 * 1. No other workflow code sees the activator, because any version of the SDK may change it.
 * 2. A worker checks these members at its start (`workers/checks/check-sdk-members.ts`). Add each new one there.
 * 3. A missing list of activities throws. The answer "no" would put user text into ids, and drop hooks.
 * 4. No function here creates a promise, because that could change the order of commands in a replay.
 */
import { setCurrentDetails } from '@temporalio/workflow';
import { getActivator } from '@temporalio/workflow/lib/global-attributes';
import type { EarlySignal } from '../core/task/workflow-settings';

/** The members of the activator that the SDK's types declare as private. */
interface HiddenMembers {
  readonly sentPatches?: Set<string>;
  isConfiguredFailureException(error: unknown): boolean;
}

export interface UpdateHandler {
  readonly handler: (...args: unknown[]) => unknown;
  readonly validator?: ((...args: unknown[]) => void) | undefined;
}

/** Returns an object that identifies the current run, as the key of a `WeakMap`. */
export function getRunKey(): object {
  return getActivator();
}

/** Returns true if this worker has the activity. Other workers may differ, so record the answer before a command uses it. */
export function workerHasActivity(name: string): boolean {
  return getActivator().registeredActivityNames.has(name);
}

/** Returns true if this run has already used the patch. Unlike `patched`, it records nothing. */
export function hasUsedPatch(id: string): boolean {
  return (getActivator() as unknown as HiddenMembers).sentPatches?.has(id) === true;
}

/** Returns true if `failureExceptionTypes` or `workflowFailureErrorTypes` lets `error` fail the workflow. */
export function isConfiguredFailure(error: unknown): boolean {
  return (getActivator() as unknown as HiddenMembers).isConfiguredFailureException(error);
}

/** Queues signals in front of those that wait for a handler. */
export function prependSignals(signals: readonly EarlySignal[]): void {
  const { bufferedSignals, payloadConverter } = getActivator();
  bufferedSignals.unshift(
    ...signals.map(({ name, args }) => ({
      signalName: name,
      input: args.map((one) => payloadConverter.toPayload(one)),
    })),
  );
}

/** Returns the handler of an update, or the default handler if it has none. */
export function findUpdateHandler(name: string): UpdateHandler | undefined {
  const { updateHandlers, defaultUpdateHandler } = getActivator();
  const fallback = defaultUpdateHandler && {
    handler: (...args: unknown[]) => defaultUpdateHandler(name, ...args),
  };
  return updateHandlers.get(name) ?? fallback;
}

/** Returns the names that the workflow bundle exports. */
export function listBundledWorkflows(): string[] {
  const bundle = Reflect.get(globalThis, '__TEMPORAL__') as { importWorkflows(): object };
  return Object.keys(bundle.importWorkflows());
}

/** Sets the workflow's current details. The SDK uses them only as JSON, so `details` runs only when a client asks. */
export function setLazyDetails(details: () => string): void {
  setCurrentDetails({ toJSON: details } as unknown as string);
}
