import { withFallbacks } from '../../core/task/plan';
import { type Task, planOf } from '../tasks/define-task';
import type { LeaderDependencies } from './leader-activity';
import { warnOfLimitedLeaderAgent, warnOfLimitedVoters, warnOfUnguardedWrites } from './role-limits';
import { LEADER_AGENTS } from './roster';

const READERS_OF_OUTPUTS = ['arbiter', 'aggregator'] as const;

/** Warns of the roles that the team shows before any task runs: leader agents, and the voters of scheduled plans. */
export async function warnAtStart({
  agents,
  tasks,
}: Pick<LeaderDependencies, 'agents' | 'tasks'>): Promise<void> {
  for (const agent of LEADER_AGENTS.flatMap((name) => agents.get(name) ?? []))
    warnOfLimitedLeaderAgent(agent);
  const policies = Object.fromEntries([...agents].map(([name, agent]) => [name, agent.resolvedPolicy]));
  const readers = READERS_OF_OUTPUTS.flatMap((name) => withFallbacks(name, policies));
  for (const agent of readers.flatMap((name) => agents.get(name) ?? [])) warnOfUnguardedWrites(agent);
  for (const task of [...tasks.values()].filter(isScheduledPlan)) {
    // The task's own run reports that it has no plan.
    const plan = await planOf(task, task.schedule?.settings.input).catch(() => undefined);
    warnOfLimitedVoters(plan?.steps ?? [], agents);
  }
}

function isScheduledPlan({ schedule, plan }: Task): boolean {
  return schedule !== undefined && plan !== undefined;
}
