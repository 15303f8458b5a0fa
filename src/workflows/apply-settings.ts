/** Applies the settings of a task in workflow code, and passes its budget and scope to later runs and child workflows. */
import {
  type WorkflowInboundCallsInterceptor,
  type WorkflowOutboundCallsInterceptor,
  isCancellation,
  log,
  sleep,
  workflowInfo,
} from '@temporalio/workflow';
import { type ParentTask, readParent, spendingOf } from '../core/budget/budget';
import { toApplicationFailure } from '../core/errors/failure-info';
import { isRecord } from '../core/values/json';
import { BUILT_IN_WORKFLOWS, SAGA_WORKFLOW, TASK_WORKFLOW } from '../core/naming/names';
import { foldTask } from '../core/event-log/fold';
import { type DatePaths, restoreDates } from '../core/task/input-dates';
import { startEvents } from '../core/event-log/start-events';
import type { TaskState } from '../core/event-log/state';
import { type WorkflowSettings, splitSettings, withSettings } from '../core/task/workflow-settings';
import { timeLimitReached } from '../core/engine/ending';
import { guard } from './saga/saga-guard';
import { delayUpdates } from './early-messages';
import { prependSignals } from './sdk-activator';
import { resolveTask } from './task/resolve-task';
import { thisRun } from './this-run';
import { scopeOf } from '../core/task/task-scope';
import { HOOK_WORKFLOW } from '../core/hooks/hook-names';
import { patched } from './patches';

export const applySettings: WorkflowInboundCallsInterceptor = {
  execute(input, next) {
    const { args, settings } = splitSettings(input.args);
    guard.start = args[0];
    if (settings === undefined || !patched('workflow-settings')) return next(input);
    guard.settings = settings;
    prependSignals(settings.signals ?? []);
    const run = (given: unknown[], dates?: DatePaths): Promise<unknown> =>
      withinDeadline(startState(settings), () =>
        next({ ...input, args: dates === undefined ? given : [restoreDates(given[0], dates)] }),
      );
    if (settings.unparsed !== true) return run(args, settings.dates);
    const request = { workflow: workflowInfo().workflowType, input: args[0] };
    return delayUpdates(() => resolveTask(request)).then((task) =>
      run(task === null ? args : [task.input], task?.dates),
    );
  },
};

export const passSettings: WorkflowOutboundCallsInterceptor = {
  continueAsNew(input, next) {
    if (guard.settings === undefined) return next(input);
    const {
      unparsed: _unparsed,
      dates: _dates,
      resume: _resume,
      signals: _signals,
      firstRun = thisRun(),
      ...kept
    } = guard.settings;
    if (Object.keys(kept).length === 0) return next(input);
    return next({ ...input, args: withSettings(input.args, { ...kept, firstRun }) });
  },
  startChildWorkflowExecution(input, next) {
    if (input.workflowType === HOOK_WORKFLOW) return next(input);
    const state = guard.settings && startState(guard.settings);
    if (state === undefined || (state.budget ?? state.context ?? state.tenant) === undefined)
      return next(input);
    const { workflowType, options } = input;
    const args = childArguments(workflowType, options, parentOf(state));
    if (args !== undefined) return next({ ...input, options: { ...options, args } });
    log.warn(
      `The task's ${state.budget === undefined ? 'context' : 'budget'} has no effect on the child workflow ${workflowType}: it covers only tasks, sagas and your workflows on the same task queue`,
    );
    return next(input);
  },
};

export function startState(settings: WorkflowSettings): TaskState {
  const { root, at } = thisRun();
  return foldTask(startEvents(guard.start, root, at, settings));
}

/** Throws BudgetReached if the task may not start another level of children. */
function parentOf(state: TaskState): ParentTask {
  try {
    return readParent({
      task: workflowInfo().workflowId,
      ...spendingOf(state.budget ?? { lines: [] }),
      ...scopeOf(state),
    });
  } catch (error) {
    throw toApplicationFailure(error);
  }
}

/** Adds `parent` to the arguments of a child workflow. Returns undefined if the child cannot use it. */
function childArguments(
  type: string,
  { args, taskQueue = workflowInfo().taskQueue }: { readonly args: unknown[]; readonly taskQueue?: string },
  parent: ParentTask,
): unknown[] | undefined {
  if (taskQueue !== workflowInfo().taskQueue) return undefined;
  if (!BUILT_IN_WORKFLOWS.includes(type)) return withSettings(args, { parent });
  const [start] = args;
  return (type === TASK_WORKFLOW || type === SAGA_WORKFLOW) && isRecord(start)
    ? [{ parent, ...start }]
    : undefined;
}

/** Stops code that has no `Saga` at the task's deadline. A `Saga` has its own timer, which respects the pivot. */
async function withinDeadline(state: TaskState, code: () => Promise<unknown>): Promise<unknown> {
  const { deadline, budget } = state;
  // A field `timeLimit` in the workflow's input only applies to a `Saga`.
  const end = guard.settings?.timeLimit === undefined ? budget?.until : deadline;
  const running = code();
  if (end === undefined || guard.saga !== undefined) return running;
  let overdue = false;
  const stop = (): void => {
    overdue = guard.saga === undefined;
    if (overdue) guard.forward?.cancel();
  };
  sleep(Math.max(1, end - Date.now()), { summary: 'deadline of the task' }).then(stop, () => undefined);
  try {
    const result = await running;
    if (!overdue) return result;
  } catch (error) {
    if (!overdue || !isCancellation(error)) throw error;
  }
  throw toApplicationFailure(timeLimitReached({ ...state, deadline: end }));
}
