import type { LeaderWork } from '../../core/naming/names';
import { agentsByName } from '../definition/agents-by-name';
import type { AnyAgent } from '../define-agent';
import type { Task } from '../tasks/define-task';
import { tasksByName } from '../tasks/tasks-by-name';
import { aggregateActivity } from './aggregate';
import { arbitrateActivity } from './arbitrate';
import { assignActivity } from './assign';
import type { LeaderDependencies } from './leader-activity';
import { planActivity } from './plan';
import { warnAtStart } from './warn-at-start';
import { toActivity } from '../attempt/scope';

export type { LeaderTerm } from './leader-activity';

export interface LeaderActivitiesOptions extends Omit<LeaderDependencies, 'agents' | 'tasks'> {
  readonly agents: readonly AnyAgent[];
  /** Tasks of the configuration. Default: none. */
  readonly tasks?: readonly Task[] | undefined;
}

/**
 * Makes all activities of the leader's worker, by name. Throws ConfigInvalid if two agents or two tasks share
 * a name.
 */
export function createLeaderActivities({ agents, tasks = [], ...rest }: LeaderActivitiesOptions) {
  const all: LeaderDependencies = { ...rest, agents: agentsByName(agents), tasks: tasksByName(tasks) };
  void warnAtStart(all);
  return {
    plan: toActivity(planActivity(all)),
    assign: toActivity(assignActivity(all)),
    arbitrate: toActivity(arbitrateActivity(all)),
    aggregate: toActivity(aggregateActivity(all)),
  } satisfies Record<LeaderWork, unknown>;
}
