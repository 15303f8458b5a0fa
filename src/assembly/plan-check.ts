import { agentsByName } from '../activities/definition/agents-by-name';
import { rosterAgents } from '../activities/election/roster';
import { candidatesOf, planWithoutPlanner } from '../activities/election/without-planner';
import { CadreError } from '../core/errors/failures';
import { shownJson } from '../core/values/json';
import type { TaskInput } from '../core/task/input';
import type { LoadedConfig } from './config';

/**
 * Throws InputInvalid if `goal` may be a misspelt task. A configured team accepts a goal only if it has a planner, and
 * if the goal does not look like a name.
 */
export function checkGoalAllowed(config: LoadedConfig, goal: string | undefined): void {
  if (config.file === undefined) return;
  const hasPlanner = config.agents.some(({ name }) => name === 'planner');
  if (hasPlanner && goal !== undefined && !/^[\w.-]+$/.test(goal)) return;
  const tasks = config.tasks?.map(({ name }) => name).join(', ') ?? 'none';
  const problem = goal === undefined ? 'Expected the name of a task' : `No task is named ${shownJson(goal)}`;
  const advice = config.agents.some(({ name }) => name === goal)
    ? `${goal} is an agent: call it from a task, or use cadre chat ${goal}`
    : hasPlanner
      ? 'A goal for the planner needs more than one word'
      : 'cadre tasks shows how to run each one';
  throw new CadreError('InputInvalid', `${problem} (tasks: ${tasks}). ${advice}`);
}

/** Throws PlanMissing before anything starts if a configured team cannot make a plan for the goal. */
export async function checkPlanner(
  { agents, file }: LoadedConfig,
  { goal, docs, plan }: TaskInput,
): Promise<void> {
  if (file === undefined || plan !== undefined) return;
  const planner = agents.find(({ name }) => name === 'planner');
  const embedded = await import('../features/research/worker/agents/planner.js');
  if (planner?.act !== embedded.planner.act || docs !== undefined) return;
  const own = embedded.ownAgents(rosterAgents(agentsByName(agents)));
  if (own.length > 0) planWithoutPlanner(goal, candidatesOf(own));
}
