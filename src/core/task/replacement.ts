/**
 * The replacement of a step's agent, by skill or as a fallback. A replacement is another agent, and not a retry.
 *
 * 1. The step keeps its id. The failed agent keeps its entry on the stack, and is undone before its replacement starts.
 * 2. If anything is undone, the replacement has its own idempotency keys, so that the undo cannot cancel its work.
 * 3. The failed agent's calls become spare. A completed one that cannot be undone serves the replacement's same call.
 * 4. These rules change a workflow's commands, so they apply only from an attempt with `separatesAgents` on.
 */
import { callsOf, isDiscarded, openCalls, subtreeOf, wasUnfinished } from '../delegation/call-tree';
import { idempotencyKey } from '../attempt/envelope';
import type { ReplacedAgent, Replacement } from './activity-payloads';
import { type StackEntry, findCompensation } from '../saga/compensation-stack';
import type { AgentStep, Step } from './plan';
import {
  type TaskState,
  actorOf,
  agentOf,
  assignmentOf,
  pivotPassed,
  policyOf,
  rootOfStep,
  sharedRootOfStep,
  stepState,
} from '../event-log/state';

/** Returns true if the next attempt of `step` needs the field `separatesAgents`. */
export function separatesAgents(state: TaskState, step: AgentStep): boolean {
  return needsOwnKeys(state, step) || isReplaceableCaller(state, step);
}

/** Returns true if the step's agent is a replacement that has not started, and earlier work will be undone. */
export function needsOwnKeys(state: TaskState, step: Step): boolean {
  const assignment = assignmentOf(state, step.id);
  if (assignment === undefined || assignment.ownKeys?.includes(assignment.agent)) return false;
  // An agent that has started needs its keys for its retries, and for its own undo.
  const hasStarted = state.attempted?.[step.id] === true;
  if (hasStarted || isOnStack(state, { step: step.id, agent: assignment.agent })) return false;
  if (hasCommonCompensation(state, step)) return false;
  const ids = new Set([step.id, ...subtreeOf(state, step.id).map(({ id }) => id)]);
  return state.stack?.some((entry) => ids.has(entry.step)) === true;
}

/**
 * Returns true if the step's own `compensate` has an input that is the same for all agents. It could not tell their
 * work apart, so it runs only if the whole step is undone.
 */
function hasCommonCompensation({ own }: TaskState, { compensate }: Step): boolean {
  if (!compensate) return false;
  // Workflow code computes the input, which is therefore not in the plan.
  return own === true || compensate.input !== undefined;
}

/** Returns true if another agent may take over the step although it has calls, if its next attempt fails. */
export function isReplaceableCaller(state: TaskState, step: Step): boolean {
  const calls = callsOf(state, step.id);
  if (calls.length === 0 || pivotPassed(state) || !hasReplacement(state, step)) return false;
  const isModel = policyOf(state, agentOf(state, step) ?? '')?.steerable === true;
  // The code of an agent may depend on its calls in ways that no other agent can know.
  if (!isModel) return calls.every(({ call }) => call?.spare);
  return openCalls(state, step.id).every(({ id }) => hasOutcome(state, id));
}

/** Returns true if a running or failed step has calls that rule out another agent. */
export function keepsAgentForCalls(state: TaskState, step: string): boolean {
  return callsOf(state, step).length > 0 && !('replaceable' in stepState(state, step));
}

function hasReplacement(state: TaskState, step: Step): boolean {
  const agent = agentOf(state, step) ?? '';
  if (typeof policyOf(state, agent)?.breaker?.onOpen === 'object') return true;
  const tried = [agent, ...(assignmentOf(state, step.id)?.before ?? [])];
  return tried.some((name) => policyOf(state, name)?.skills !== undefined);
}

function hasOutcome(state: TaskState, id: string): boolean {
  const { kind } = stepState(state, id);
  return kind === 'completed' || kind === 'failed' || kind === 'cancelled';
}

export function isOnStack({ stack = [] }: TaskState, { step, agent }: StackEntry): boolean {
  return stack.some((one) => one.step === step && one.agent === agent);
}

/** Returns true if the work of the step's current agent is undone when the step is discarded. */
export function willBeUndone(state: TaskState, step: Step): boolean {
  return isOnStack(state, { step: step.id, agent: actorOf(state, step) });
}

/** Returns true if the step has completed, but a compensation has begun for it or for a call behind its output. */
export function restsOnUndoneWork(state: TaskState, step: Step): boolean {
  if (stepState(state, step.id).kind !== 'completed') return false;
  if (findCompensation(state, { step: step.id, agent: actorOf(state, step) }) !== undefined) return true;
  const used = callsOf(state, step.id).filter(({ id, call }) => !call?.spare && !wasUnfinished(state, id));
  return used.some((one) => restsOnUndoneWork(state, one));
}

/** Returns true if an early undo has begun for any agent of the step, or for a call below it. */
export function hasEarlyUndo(state: TaskState, step: string): boolean {
  const ids = new Set([step, ...subtreeOf(state, step).map(({ id }) => id)]);
  return state.compensations?.some((one) => one.early && ids.has(one.step)) === true;
}

/** Returns true if another agent with other keys has taken over from the agent of `entry`. */
export function isReplaced(state: TaskState, { step, agent }: StackEntry): boolean {
  return rootOfStep(state, step, agent) !== rootOfStep(state, step);
}

/** Returns true if a task that completes must undo `entry`. */
export function isDiscardedEntry(state: TaskState, entry: StackEntry): boolean {
  return isReplaced(state, entry) || isDiscarded(state, entry.step);
}

/** Returns the compensations that concern the results of steps, and not the work of replaced agents. */
export function listResultCompensations(state: TaskState): NonNullable<TaskState['compensations']> {
  return (state.compensations ?? []).filter((one) => !isReplaced(state, one));
}

/** Returns the agents that had the step before its current one, in their order. */
export function listReplacedAgents(state: TaskState, step: string): ReplacedAgent[] {
  const { agent: current, before = [] } = assignmentOf(state, step) ?? {};
  const others = [...new Set(before)].filter((agent) => agent !== current);
  return others.map((agent) => ({
    agent,
    action: idempotencyKey({ root: rootOfStep(state, step, agent), step, kind: 'act' }),
  }));
}

/** Returns the idempotency key that the step's agents have unless they get their own. */
export function sharedActionOf(state: TaskState, step: string): string {
  return idempotencyKey({ root: sharedRootOfStep(state, step), step, kind: 'act' });
}

/** Returns what a replacement must know of its step. Undefined if the step still has its first agent. */
export function describeReplacement(state: TaskState, step: AgentStep): Replacement | undefined {
  const replaced = listReplacedAgents(state, step.id);
  if (replaced.length === 0) return undefined;
  return { called: step.agent, replaced, sharedAction: sharedActionOf(state, step.id) };
}
