import { agentsByName } from '../../activities/agents-by-name';
import { rosterAgents } from '../../activities/leadership/roster';
import { candidatesOf, planWithoutPlanner } from '../../activities/leadership/without-planner';
import type { TaskInput } from '../../core/task/input';
import type { LoadedConfig } from '../../assembly/config';

/** Throws PlanMissing before anything starts if a configured team cannot make a plan for the goal. */
export async function checkPlanner(
  { agents, file }: LoadedConfig,
  { goal, docs, plan }: TaskInput,
): Promise<void> {
  if (file === undefined || plan !== undefined) return;
  const planner = agents.find(({ name }) => name === 'planner');
  const team = rosterAgents(agentsByName(agents));
  if (planner === undefined) return void planWithoutPlanner(goal, candidatesOf(team));
  const embedded = await import('../../features/research/worker/agents/planner.js');
  if (planner !== embedded.planner || docs !== undefined) return;
  const own = embedded.ownAgents(team);
  if (own.length > 0) planWithoutPlanner(goal, candidatesOf(own));
}
