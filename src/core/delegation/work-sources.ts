/** Reads from a task's state which agents have worked, and what has become of their work. See `account.ts`. */
import { idempotencyKey } from '../attempt/envelope';
import { type TaskState, actorOf, assignmentOf, policyOf, rootOfStep, stepState } from '../event-log/state';
import { PERSON } from '../naming/names';
import type { StackEntry } from '../saga/compensation-stack';
import type { Step } from '../task/plan';
import { isReplaced, listReplacedAgents } from '../task/replacement';
import { callStep, callersOf, isStopped, subtreeOf, wasUnfinished } from './call-tree';
import { findUndoState } from './step-effect';
import type { WorkSource } from './types';

/**
 * Returns the work of an ended call and of those below it. Undefined if nothing in it has failed or was replaced.
 * `isGivenUp`: true if its callers do not use it.
 */
export function listWorkOfCall(state: TaskState, call: Step, isGivenUp = false): WorkSource[] | undefined {
  const { kind } = stepState(state, call.id);
  if (kind !== 'completed' && kind !== 'failed' && kind !== 'cancelled') return undefined;
  const tree = [call, ...subtreeOf(state, call.id)];
  const isClean = ({ id }: Step): boolean =>
    stepState(state, id).kind !== 'failed' && assignmentOf(state, id) === undefined;
  if (!isGivenUp && kind === 'completed' && !isStopped(state, call.id) && tree.every(isClean))
    return undefined;
  const givenUp = new Set(tree.filter((step) => isAbandoned(state, step)).map(({ id }) => id));
  return tree.flatMap((step) => {
    const isDropped = isGivenUp || [step, ...callersOf(state, step.id)].some(({ id }) => givenUp.has(id));
    return listSources(state, step, isDropped).map((source): WorkSource => {
      const isPending = source.fate === 'undoable' && (isDropped || isReplaced(state, source));
      return isPending ? { ...source, fate: 'pending' } : source;
    });
  });
}

function isAbandoned(state: TaskState, { id, call }: Step): boolean {
  return stepState(state, id).kind !== 'completed' || call?.spare === true || wasUnfinished(state, id);
}

/** Returns the work of each agent that has had the step. `isDropped`: true if its result does not count. */
export function listSources(state: TaskState, step: Step, isDropped: boolean): WorkSource[] {
  if (step.agent === undefined || step.agent === PERSON || step.run || step.wait) return [];
  const current = actorOf(state, step);
  const agents = [...listReplacedAgents(state, step.id).map(({ agent }) => agent), current];
  return agents.map((agent): WorkSource => {
    const entry = { step: step.id, agent };
    const fate = findFateOfUndo(state, entry);
    // The undo of a map leaves the writes of its rows that have no compensation.
    if (fate !== undefined) return { ...entry, fate, ...(step.map && { unrecorded: 'possible' }) };
    const action = idempotencyKey({ root: rootOfStep(state, step.id, agent), step: step.id, kind: 'act' });
    if (agent === current)
      return { ...entry, ...describeCurrent(state, entry, action), ...(isDropped && { dropped: true }) };
    return { ...entry, action, dropped: true, ...(!isModel(state, agent) && { unrecorded: 'possible' }) };
  });
}

/** Returns undefined if the work has no compensation. */
function findFateOfUndo(state: TaskState, entry: StackEntry): WorkSource['fate'] {
  const undo = findUndoState(state, entry);
  return undo === 'skipped' ? 'stays' : undo;
}

/** Describes the work of a step's current agent that has no compensation. */
function describeCurrent(
  state: TaskState,
  { step, agent }: StackEntry,
  action: string,
): Pick<WorkSource, 'fate' | 'action' | 'unrecorded' | 'stopped'> {
  const now = stepState(state, step);
  const hasBegun = state.attempted?.[step] === true || subtreeOf(state, step).length > 0;
  if (now.kind === 'waiting' && !hasBegun && now.handedBack === undefined) return {};
  // A call that still runs may write at any time.
  if (now.kind === 'scheduled') return { action, unrecorded: 'possible' };
  const isCompleted = now.kind === 'completed' && !now.dismissed;
  if (isModel(state, agent)) {
    if (isCompleted) return { action, unrecorded: 'ifEmpty' };
    if (now.kind !== 'failed') return { action, stopped: true };
    // A fork copies failed calls too. A budget can stop an agent before its first record.
    const hasRecords =
      hasBegun && callStep(state, step) !== undefined && now.failure.type !== 'BudgetReached';
    return hasRecords ? { action, unrecorded: 'ifEmpty' } : { action };
  }
  if (isCompleted) return now.skipped === undefined ? { fate: 'stays' } : { unrecorded: 'possible' };
  return hasBegun ? { action, unrecorded: 'possible' } : { action };
}

function isModel(state: TaskState, agent: string): boolean {
  return policyOf(state, agent)?.perCall !== undefined;
}
