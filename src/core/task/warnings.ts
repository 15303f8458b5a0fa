/**
 * Lists the doubts about a task's work that its records show. The list depends only on the task's state, so tasks, turns,
 * rows, `check` and `callTask` agree.
 *
 * 1. Only the steps on which the result rests count. The model that called a failed step has a warning about that.
 * 2. A failure that code has caught has no warning, because the program knows of it.
 */
import { willBeDiscarded, subtreeOf } from '../delegation/call-tree';
import { type Doubt, WARNINGS_MAXIMUM, limitByKind, toWarning, withoutEqual } from '../delegation/doubts';
import { type WorkReport, hasUnfinishedCalls } from '../delegation/work-report';
import { listSources } from '../delegation/work-sources';
import { type TaskState, actorOf, assignmentOf, stepState } from '../event-log/state';
import { omitUndefined } from '../values/omit-undefined';
import type { Step } from './plan';
import type { TaskWarning } from './task-warning';

/** Returns the field `warnings` of a completed task. It is absent after a clean run. */
export function warningsField(state: TaskState): { readonly warnings?: readonly TaskWarning[] } {
  const warnings = listWarnings(state);
  return warnings.length === 0 ? {} : { warnings };
}

/** Returns the warnings of all steps, or those of `call` and the calls below it. */
export function listWarnings(state: TaskState, call?: Step): TaskWarning[] {
  const steps = call === undefined ? (state.plan?.steps ?? []) : [call, ...subtreeOf(state, call.id)];
  const warnings = steps.flatMap((step) => {
    const doubts = listDoubts(state, step);
    if (doubts.length === 0 || willBeDiscarded(state, step.id)) return [];
    const agent = step.map?.task ?? actorOf(state, step);
    return doubts.map((doubt) => toWarning(step.id, agent, doubt));
  });
  return limitByKind(warnings, WARNINGS_MAXIMUM);
}

/** Returns the doubts about how a model's conversation has ended. */
export function listEndings({ cutOff, silent }: Pick<WorkReport, 'cutOff' | 'silent'>): Doubt[] {
  const doubts: Doubt[] = [];
  if (cutOff !== undefined) doubts.push({ kind: 'cutOff', reason: cutOff });
  if (silent) doubts.push({ kind: 'silent' });
  return doubts;
}

/** Returns the doubts about the code agents that had the step before its current agent. A model's are in its journal. */
export function listReplacedCode(state: TaskState, step: Step): Doubt[] {
  const assignment = assignmentOf(state, step.id);
  if (assignment === undefined) return [];
  const { agent: current, neverBegan = [] } = assignment;
  const replaced = listSources(state, step, false).filter(({ agent }) => agent !== current);
  const lasting = replaced.filter(({ fate, unrecorded }) => fate === 'stays' || unrecorded === 'possible');
  const begun = lasting.filter(({ agent }) => !neverBegan.includes(agent));
  return begun.map(({ agent }) => ({ kind: 'uncertainWrite', name: agent, isReplaced: true }));
}

function listDoubts(state: TaskState, step: Step): Doubt[] {
  const now = stepState(state, step.id);
  if (now.kind !== 'completed' || now.dismissed) return [];
  const { report, doubts = report && listFailedCounts(report) } = now;
  const ofAgent = withoutEqual([...listEndings(report ?? {}), ...(doubts ?? [])]);
  return [...ofAgent, ...listReplacedCode(state, step), ...listWarnedRows(state, step)];
}

function listWarnedRows({ warnedRows = {} }: TaskState, { id }: Step): Doubt[] {
  const rows = Object.hasOwn(warnedRows, id) ? warnedRows[id] : undefined;
  return rows === undefined ? [] : [{ kind: 'warnedRows', rows }];
}

/** Earlier releases have recorded only counts, which do not show whether a failed call has completed later. */
function listFailedCounts({ calls }: WorkReport): Doubt[] {
  return calls.filter(hasUnfinishedCalls).map(({ name, failed }) => ({
    kind: failed === undefined ? 'refusedCall' : 'failedCall',
    ...omitUndefined({ name }),
  }));
}
