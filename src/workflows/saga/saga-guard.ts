/** The state that the worker's interceptor and the `Saga` of one workflow share. */
import { AsyncLocalStorage, type CancellationScope } from '@temporalio/workflow';
import type { WorkflowSettings } from '../../core/task/workflow-settings';
import type { TaskState } from '../../core/event-log/state';

/** The methods of a `Saga` that the interceptor calls. */
interface GuardedSaga {
  readonly state: TaskState;
  complete(): Promise<void>;
  fail(error: unknown): Promise<unknown>;
  failBy(error: unknown): void;
  checkContinuing(input: unknown): void;
}

interface Guard {
  /**
   * The scope of the whole workflow, and inside it the scope of the workflow's code. Absent without the
   * interceptors.
   */
  whole?: CancellationScope;
  forward?: CancellationScope;
  /** The workflow's first argument. */
  start?: unknown;
  /** Absent if the workflow was started without settings. */
  settings?: WorkflowSettings;
  saga?: GuardedSaga;
  readonly handlers: Set<Handler>;
}

/** A running handler of a signal or an update. */
interface Handler {
  hasSteps: boolean;
}

const GUARD = Symbol.for('cadre.saga');

/** Each workflow has its own globals. A bundle may contain this module twice: both copies share this object. */
export const guard: Guard = ((globalThis as { [GUARD]?: Guard })[GUARD] ??= {
  handlers: new Set(),
});

const handling = new AsyncLocalStorage<Handler>();

/** Runs a handler, so that {@link noteStep} knows which handler starts a step. */
export async function inHandler<Result>(work: () => Promise<Result>): Promise<Result> {
  const handler: Handler = { hasSteps: false };
  guard.handlers.add(handler);
  try {
    return await handling.run(handler, work);
  } finally {
    guard.handlers.delete(handler);
  }
}

/** Notes that the current handler, if any, has started a step. */
export function noteStep(): void {
  const handler = handling.getStore();
  if (handler !== undefined) handler.hasSteps = true;
}

/** True while a handler that has started steps is running. */
export function handlersHaveSteps(): boolean {
  return [...guard.handlers].some(({ hasSteps }) => hasSteps);
}
