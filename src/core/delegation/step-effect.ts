/** Decides from a task's state whether the work of an agent counts as one effect, and what became of it. */
import { type TaskState, actorOf, assignmentOf, pivotPassed, policyOf, stepState } from '../event-log/state';
import { type StackEntry, findCompensation } from '../saga/compensation-stack';
import type { Step } from '../task/plan';
import { isOnStack } from '../task/replacement';

/** The end of work that may have changed something. */
export type EffectOutcome = 'completed' | 'threw' | 'interrupted' | 'running';

/**
 * `undoable`: an undo of the task takes the effect back. `skipped`: a person has skipped its undo. `pivot`: it has a
 * compensation, but its task has passed its pivot. `none`: it has no compensation.
 */
export type EffectUndo = 'undoable' | 'undone' | 'skipped' | 'pivot' | 'none';

export interface StepEffect {
  readonly outcome: EffectOutcome;
  readonly undo: EffectUndo;
}

/**
 * Returns undefined if the agent has not begun. A model agent without a compensation has effects only through its tools
 * and delegates.
 */
export function findStepEffect(state: TaskState, step: Step, agent: string): StepEffect | undefined {
  const undo = findUndoState(state, { step: step.id, agent });
  const outcome = findOutcome(state, step, agent);
  // An entry on the stack is undone even if its agent may not have begun.
  if (undo !== undefined) return { outcome: outcome ?? 'interrupted', undo };
  const policy = policyOf(state, agent);
  if (outcome === undefined || policy?.perCall !== undefined) return undefined;
  const isBehindPivot = outcome === 'completed' && pivotPassed(state) && policy?.compensation;
  return { outcome, undo: isBehindPivot ? 'pivot' : 'none' };
}

/** Returns undefined if the work is not on the stack of compensations. */
export function findUndoState(
  state: TaskState,
  entry: StackEntry,
): 'undoable' | 'undone' | 'skipped' | undefined {
  const kind = findCompensation(state, entry)?.kind;
  if (kind === 'undone' || kind === 'skipped') return kind;
  return kind !== undefined || isOnStack(state, entry) ? 'undoable' : undefined;
}

function findOutcome(state: TaskState, step: Step, agent: string): EffectOutcome | undefined {
  if (agent !== actorOf(state, step))
    return assignmentOf(state, step.id)?.neverBegan?.includes(agent) ? undefined : 'threw';
  const now = stepState(state, step.id);
  if (now.kind === 'completed' && now.skipped === undefined) return 'completed';
  if (now.kind === 'cancelled' || 'dismissed' in now) return 'interrupted';
  if (['scheduled', 'suspended', 'asking'].includes(now.kind))
    return state.phase.kind === 'terminated' ? 'interrupted' : 'running';
  return state.attempted?.[step.id] ? 'threw' : undefined;
}
