/** States with which a row moves to a task, returns from it, or starts again. */
import { type RowOutcome, addByAgent } from './batch';
import { usageMemo } from '../../../core/budget/cost';
import { type Ending, resultOutput, stopOf } from '../../../core/engine/ending';
import type { RunState } from '../../../core/engine/run-state';
import type { FailureInfo, FailureType } from '../../../core/errors/failures';
import { handedBackOf } from '../../../core/attempt/handed-back';
import type { TaskEvent } from '../../../core/event-log/event';
import { type Step, stepNeeds } from '../../../core/task/plan';
import { type StepState, type TaskState, agentOf, planStep, stepState } from '../../../core/event-log/state';
import { readKey, usageKey } from '../../../core/task/usage';
import { changedSteps, standingSteps } from './row-revisions';
import type { RowChange, RowState } from './row-state';
import { isClosed, subtreeOf } from '../../../core/delegation/call-tree';
import { rewindCalls, withCallers } from '../../../core/delegation/rewind';
import { CANCELLED } from '../../../core/engine/step-failure';
import { canonicalJson } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { withOrderOf } from '../../../core/crdt/saving/executions';
import { withoutSaved } from '../../../core/crdt/saving/learned';
import { type Compensation, hasOpenEarlyUndo } from '../../../core/saga/compensation-stack';
import { isReplaced } from '../../../core/task/replacement';
import { collectLeftovers } from '../../../core/delegation/leftovers';
import { resolvedOnceMore, withPhaseOfQuestions } from '../../../core/event-log/fold/changes';
import { warningsField } from '../../../core/task/warnings';
import { listTenantTargets } from '../../../core/crdt/tenant-knowledge';

/** Returns the event that replaces the state of a row. */
export function resumedEvent(snapshot: TaskState): TaskEvent & { type: 'taskResumed' } {
  const [workflowId = ''] = snapshot.root.split('/');
  return { type: 'taskResumed', origin: { kind: 'continuedAsNew', workflowId, runId: '' }, snapshot };
}

/** Returns the state for the task of a row. A step between two attempts keeps its attempts and checkpoint. */
export function stateForTask(run: RunState): TaskState {
  let state = run.snapshot();
  for (const step of state.plan?.steps ?? []) {
    const attempts = run.attemptsOf(usageKey('act', agentOf(state, step) ?? '', step.id));
    if (stepState(state, step.id).kind !== 'waiting' || attempts?.nextAt === undefined) continue;
    state = interrupted(state, step.id, { kind: 'waiting', handedBack: handedBackOf(attempts) });
  }
  return state;
}

/** Returns the state of a row whose task has returned it to the batch. The steps that the stop ended wait again. */
export function returnedState(ended: TaskState): TaskState {
  const { failures: _failures, ...rest } = ended;
  let state: TaskState = { ...rest, phase: { kind: 'running' } };
  for (const [id, step] of Object.entries(ended.steps)) {
    if (isClosed(ended, id)) continue;
    if (step.kind === 'cancelled' || step.kind === 'voting' || step.kind === 'arbitrating') {
      state = interrupted(state, id, WAITING);
    } else if (step.kind === 'failed' && step.failure.short !== undefined) {
      state = { ...state, steps: { ...state.steps, [id]: WAITING } };
    }
  }
  // A failed early undo still needs its person.
  return hasOpenEarlyUndo(state) ? withPhaseOfQuestions(state) : state;
}

const WAITING: StepState = { kind: 'waiting' };

function interrupted(state: TaskState, id: string, step: StepState): TaskState {
  return { ...state, steps: { ...state.steps, [id]: step }, attempted: { ...state.attempted, [id]: true } };
}

/** Returns the result of a row that has ended as `ending`. Its failure is that of the failed step. */
export function outcomeOfRow(state: TaskState, ending: Ending): Exclude<RowOutcome, { kind: 'task' }> {
  if (ending.kind !== 'completed') {
    return { kind: 'failed', failure: ending.kind === 'failed' ? ending.failure : CANCELLED };
  }
  return { kind: 'completed', output: resultOutput(state), ...warningsField(state) };
}

/** Returns the failure of a row whose task has passed its retention. Its steps may have completed. */
export function lostTask(id: string): FailureInfo {
  const message = `The server no longer has the task ${id}, so the result of the row is unknown. It does not run again`;
  return { type: 'TaskNotFound' satisfies FailureType, message };
}

/** Returns the result of a row from the last state of its task. */
export function outcomeOfTask(state: TaskState): Exclude<RowOutcome, { kind: 'task' }> {
  const { phase } = state;
  // Tasks of 0.1.0+2 could complete with a failed step.
  const stop = stopOf(state, { running: new Set(), reassigns: false });
  if (stop?.kind === 'failed') return outcomeOfRow(state, stop);
  if (phase.kind === 'completed' || phase.kind === 'cancelled') return outcomeOfRow(state, phase);
  const terminated = { type: 'Terminated', message: 'The task of the row was terminated' };
  return { kind: 'failed', failure: 'failure' in phase ? phase.failure : terminated };
}

/**
 * Returns the change with which a failed or undone row starts again from `planned`, its state before any step.
 * Undone steps and their dependants run again under new keys. All other steps keep their keys, and stay
 * completed if they were. `isRevised`: the input has changed, so changed steps that stand also get new keys.
 */
export function restart(
  row: RowState,
  fresh: TaskState,
  isRevised = false,
): Required<Pick<RowChange, 'events' | 'facts'>> {
  const ended = row.snapshot();
  const hasCompleted = row.facts.end?.kind === 'completed';
  const before = withoutSavedChanges(ended, hasCompleted);
  const planned = isRevised ? fresh : withEarlierInput(fresh, before);
  const changed = isRevised ? changedSteps(before, planned.plan) : new Set<string>();
  const renewed = renewedSteps(
    before,
    planned,
    standingSteps(before).filter((id) => changed.has(id)),
  );
  const called = keptCalls(before, planned, renewed, changed);
  // The id of a dropped call may get another input.
  for (const { id, call } of before.plan?.steps ?? [])
    if (call && !Object.hasOwn(called.steps, id)) renewed.add(id);
  const isKept = (id: string): boolean => !renewed.has(id) && stepState(before, id).kind === 'completed';
  const isRenewedWork = (key: string): boolean => renewed.has(readKey(key).step.split('/')[0] ?? '');
  const steps = Object.keys(planned.steps).map(
    (id) => [id, isKept(id) ? stepState(before, id) : WAITING] as const,
  );
  const reruns = new Map(Object.entries(before.reruns ?? {}));
  for (const id of renewed) reruns.set(id, (reruns.get(id) ?? 0) + 1);
  // Effects that still stand are undone if the row fails again.
  const stack = before.stack?.filter((entry) => !renewed.has(entry.step) && !isReplaced(before, entry)) ?? [];
  const snapshot: TaskState = {
    ...planned,
    policies: { ...before.policies, ...planned.policies },
    ...called,
    steps: { ...Object.fromEntries(steps), ...called.steps },
    reruns: Object.fromEntries(reruns),
    assignments: pick(before.assignments, isKept),
    resolutions: countRetries(before),
    usage: pick(before.usage, (key) => !isRenewedWork(key)),
    ...(stack.length === 0 ? {} : { stack }),
    // A step that keeps its records continues with the positions of the notes that it has read.
    ...omitUndefined({ saves: before.saves, board: before.board }),
  };
  const spent = addByAgent(
    row.facts.spent ?? {},
    usageMemo({ usage: pick(before.usage, isRenewedWork) }) ?? {},
  );
  // A changed input asks for new work.
  const leftovers = isRevised ? undefined : collectLeftovers(before, snapshot);
  const hasSavedAll = ended.remembered === true && ended.saving === undefined;
  const ordered = hasSavedAll ? withOrderOf(ended, snapshot, { skipsUsers: hasCompleted }) : snapshot;
  const resumed = resumedEvent({ ...ordered, ...omitUndefined({ leftovers }) });
  return { events: [resumed], facts: { end: null, sharedAs: null, spent } };
}

/** Gives a model that did not finish its work a bulk retry. Its step would otherwise only read its recorded answers again. */
function countRetries(before: TaskState): NonNullable<TaskState['resolutions']> {
  let state = before;
  for (const [id, step] of Object.entries(before.steps)) {
    if (step.kind !== 'failed' || step.failure.type !== ('WorkIncomplete' satisfies FailureType)) continue;
    state = resolvedOnceMore(state, id, (record, key, value) => ({ ...record, [key]: value }), true);
  }
  return { ...state.resolutions };
}

/** Keeps the input of a function whose calls stand. With a newly generated default, it would make them again. */
function withEarlierInput(planned: TaskState, before: TaskState): TaskState {
  const earlier = before.plan?.steps[0];
  if (!earlier?.run || !planned.plan?.steps[0]?.run || standingSteps(before).length === 0) return planned;
  return { ...planned, plan: { ...planned.plan, steps: [earlier] } };
}

/** Returns the plan of `planned` with the earlier calls that its callers can use again, and their states. */
function keptCalls(
  before: TaskState,
  { plan, steps }: TaskState,
  undone: ReadonlySet<string>,
  changed: ReadonlySet<string>,
): Pick<TaskState, 'plan' | 'steps' | 'calls'> {
  if (before.calls === undefined || plan === undefined) return { steps: {} };
  const hasSameInput = canonicalJson(before.plan?.steps[0]) === canonicalJson(plan.steps[0]);
  const rewound = rewindCalls(before, { undone, keeps: hasSameInput ? 'outputs' : 'nothing' });
  const correctable = (step: Step): Step =>
    step.call?.spare && stepState(before, step.id).kind === 'failed'
      ? { ...step, call: { ...step.call, correctable: true } }
      : step;
  const calls = Object.keys(steps).flatMap((id) =>
    subtreeOf(rewound, id).map((step) => (changed.has(id) ? correctable(step) : step)),
  );
  return {
    plan: { ...plan, steps: [...plan.steps, ...calls] },
    steps: Object.fromEntries(calls.map(({ id }) => [id, stepState(rewound, id)])),
    ...omitUndefined({ calls: rewound.calls }),
  };
}

/**
 * Returns the undone steps and their dependants. A completed step still stands if its compensation was skipped, or
 * concerned a replaced agent.
 */
function renewedSteps(before: TaskState, { plan }: TaskState, outdated: readonly string[]): Set<string> {
  const { compensations = [], steps } = before;
  const stands = (one: Compensation): boolean =>
    steps[one.step]?.kind === 'completed' && (one.kind === 'skipped' || isReplaced(before, one));
  const undone = compensations.filter((one) => !stands(one));
  const renewed = withCallers(before, new Set([...undone.map(({ step }) => step), ...outdated]));
  // The loop also visits the steps that it adds.
  for (const id of renewed) {
    for (const step of plan?.steps ?? []) if (stepNeeds(step).includes(id)) renewed.add(step.id);
  }
  return renewed;
}

/** Leaves out the decisions and the knowledge that were saved when the row ended. */
function withoutSavedChanges(state: TaskState, hasCompleted: boolean): TaskState {
  if (!state.remembered) return state;
  const unsaved = (id: string, step: StepState & { kind: 'completed' }): StepState => {
    const planned = planStep(state, id);
    const targets = [...(planned ? [agentOf(state, planned) ?? ''] : []), ...listTenantTargets(state)];
    const isRefused = targets.some((target) => state.saving?.done.includes(target) === false);
    const { decisions: _decisions, ...withChanges } = step;
    return isRefused && !hasCompleted ? withChanges : withoutSaved(step, hasCompleted);
  };
  const steps = Object.entries(state.steps).map(
    ([id, step]) => [id, step.kind === 'completed' ? unsaved(id, step) : step] as const,
  );
  return { ...state, steps: Object.fromEntries(steps) };
}

function pick<Value>(
  record: Readonly<Record<string, Value>> | undefined,
  keeps: (key: string) => boolean,
): Record<string, Value> {
  return Object.fromEntries(Object.entries(record ?? {}).filter(([key]) => keeps(key)));
}
