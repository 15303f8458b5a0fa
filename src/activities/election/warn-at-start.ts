import { type Task, planOf } from '../tasks/define-task';
import type { LeaderDependencies } from './leader-activity';
import { warnOfLimitedLeaderAgent, warnOfLimitedVoters } from './role-limits';
import { LEADER_AGENTS } from './roster';

/** Warns of the roles that the team shows before any task runs: leader agents, and the voters of scheduled plans. */
export async function warnAtStart({
  agents,
  tasks,
}: Pick<LeaderDependencies, 'agents' | 'tasks'>): Promise<void> {
  for (const agent of LEADER_AGENTS.flatMap((name) => agents.get(name) ?? []))
    warnOfLimitedLeaderAgent(agent);
  for (const task of [...tasks.values()].filter(isScheduledPlan)) {
    // The task's own run reports that it has no plan.
    const plan = await planOf(task, task.schedule?.settings.input).catch(() => undefined);
    warnOfLimitedVoters(plan?.steps ?? [], agents);
  }
}

function isScheduledPlan({ schedule, plan }: Task): boolean {
  return schedule !== undefined && plan !== undefined;
}
