/**
 * Limits of handoffs. Each handoff is a call of the agent before it, but they count as a sequence, and not as levels.
 *
 * 1. An agent fails if it asks for more handoffs than 25. A `maxSteps` that the program has set raises that, up to 100.
 * 2. Agents that only pass a conversation around are refused much earlier, and must answer.
 * 3. Releases up to 0.5.0 counted each handoff as a level. So these rules apply only in and below a step whose attempt
 *    had `flattensHandoffs`. Only steps near the earlier limit get it.
 */
import { CadreError } from '../errors/failures';
import { type TaskState, planStep } from '../event-log/state';
import type { Step } from '../task/plan';
import { callersOf, isHandoff, isMainFunction } from './call-tree';
import type { HandoffLimit } from './types';

/** Maximum number of agents and called tasks above a delegate. */
export const DEPTH_MAXIMUM = 5;
const LOWEST_HANDOFF_LIMIT = 25;
/** Each handoff stays an open step, and passes on the whole conversation. */
const HIGHEST_HANDOFF_LIMIT = 100;

/** Returns the level of delegation of the calls that `caller` makes. */
export function measureDepth(state: TaskState, caller: string): number {
  const path = listPath(state, caller);
  const handoffs = isFlattened(state, path) ? path.filter(isHandoff).length : 0;
  return Math.max(1, path.length - handoffs);
}

/** Returns true if the next attempt of the step needs the field `flattensHandoffs`. */
export function flattensHandoffs(state: TaskState, { id, call }: Step): boolean {
  if (call === undefined) return false;
  const path = listPath(state, id);
  return path.length >= DEPTH_MAXIMUM && path.some(isHandoff) && !isFlattened(state, path);
}

/** Returns undefined if the step's agent may hand its conversation to any agent. */
export function findHandoffLimit(state: TaskState, step: Step): HandoffLimit | undefined {
  if (!isHandoff(step)) return undefined;
  const path = listPath(state, step.id);
  const count = path.findIndex((one) => !isHandoff(one));
  const agents = findCircle(step, path);
  // Only the activity knows `maxSteps`.
  if (count >= LOWEST_HANDOFF_LIMIT) return { kind: 'exhausted', count, ...(agents && { agents }) };
  return agents && { kind: 'circling', agents };
}

/** Returns the agents to which the step's agent has handed off without work since. Undefined if it may repeat them. */
function findCircle(step: Step, path: readonly Step[]): string[] | undefined {
  const idleCount = path.findIndex((one) => !isHandoff(one) || one.call?.followsWork);
  const levels = path.filter((one) => !isHandoff(one)).length;
  if (idleCount + levels <= DEPTH_MAXIMUM) return undefined;
  const own = path.slice(0, idleCount).filter((_, index) => path[index + 1]?.agent === step.agent);
  return own.flatMap(({ agent }) => agent ?? []);
}

/** Returns the failure of the agent `from` if its `maxSteps` allows no further handoff. `maxSteps`: undefined if not set. */
export function findTooManyHandoffs(
  limit: HandoffLimit,
  maxSteps: number | undefined,
  from: string,
  to: string,
): CadreError | undefined {
  if (limit.kind !== 'exhausted') return undefined;
  // Without a count, nothing would end the handoffs.
  if (limit.count === undefined) return tooManyHandoffs(LOWEST_HANDOFF_LIMIT, from, to);
  if (limit.count < Math.min(maxSteps ?? LOWEST_HANDOFF_LIMIT, HIGHEST_HANDOFF_LIMIT)) return undefined;
  return tooManyHandoffs(limit.count, from, to);
}

function tooManyHandoffs(count: number, from: string, to: string): CadreError {
  const remedy =
    count < HIGHEST_HANDOFF_LIMIT
      ? `. For up to ${HIGHEST_HANDOFF_LIMIT} handoffs, set \`maxSteps\` of each agent above ${count}`
      : '';
  return new CadreError(
    'WorkIncomplete',
    `The agents did not finish within ${count} handoffs: ${from} asked for another one, to ${to}. State in their instructions when the work is complete, or make the specialists delegates${remedy}`,
  );
}

/** Returns the step and its callers, the nearest first, without the function of the task. */
function listPath(state: TaskState, id: string): Step[] {
  const step = planStep(state, id);
  return step === undefined ? [] : [step, ...callersOf(state, id)].filter((one) => !isMainFunction(one));
}

function isFlattened({ flattened = [] }: TaskState, path: readonly Step[]): boolean {
  return path.some(({ id }) => flattened.includes(id));
}
