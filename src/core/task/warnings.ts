/**
 * Lists the doubts about a task's work that its records show. The list depends only on the task's state, so tasks, turns,
 * rows and `callTask` agree.
 */
import { isDiscarded } from '../delegation/call-tree';
import { hasUnfinishedCalls } from '../delegation/work-report';
import { type TaskState, actorOf, stepState } from '../event-log/state';
import type { TaskWarning } from './task-warning';

/** Returns the field `warnings` of a completed task. It is absent after a clean run. */
export function warningsField(state: TaskState): { readonly warnings?: readonly TaskWarning[] } {
  const warnings = listWarnings(state);
  return warnings.length === 0 ? {} : { warnings };
}

export function listWarnings(state: TaskState): TaskWarning[] {
  return (state.plan?.steps ?? []).flatMap((step): TaskWarning[] => {
    const now = stepState(state, step.id);
    if (now.kind !== 'completed' || now.report === undefined || isDiscarded(state, step.id)) return [];
    const about = { step: step.id, agent: actorOf(state, step) };
    if (now.report.cutOff)
      return [{ ...about, kind: 'cutOff', message: `${about.agent} reached its step limit` }];
    if (!now.report.calls.some(hasUnfinishedCalls)) return [];
    return [{ ...about, kind: 'failedCall', message: `${about.agent} had calls that did not succeed` }];
  });
}
