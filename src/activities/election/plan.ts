import { CadreError } from '../../core/errors/failures';
import type { PlanOutcome, PlanRequest } from '../../core/election/leader-requests';
import { agentsOf, kindProblem, validatePlan } from '../../core/task/plan';
import { policiesOf } from '../saga/pin';
import {
  type LeaderActivity,
  type LeaderDependencies,
  type LeaderAgents,
  leaderActivity,
} from './leader-activity';
import { planOf } from '../tasks/define-task';
import { queueField } from '../tasks/queue-key';
import { taskNamed } from '../tasks/tasks-by-name';
import { rosterAgents } from './roster';
import { candidatesOf, planWithoutPlanner } from './without-planner';
import { omitUndefined } from '../../core/values/omit-undefined';
import { planFunction } from '../run/function-plan';
import type { Roster } from '../../core/attempt/policy';
import type { Role } from './role';
import { warnOfLimitedVoters } from './role-limits';
import { warnOfMissingInputs } from './warn-of-roster';
import { wording } from '../../util/wording';

type CheckedPlan = Pick<PlanOutcome, 'plan' | 'policies'>;

/**
 * Makes the activity that plans a task. The plan comes from the caller, from a task of the configuration, or
 * from the planner. The activity checks it and adds the policies of its agents.
 */
export function planActivity(dependencies: LeaderDependencies): LeaderActivity<PlanRequest, PlanOutcome> {
  return leaderActivity(dependencies, 'make a plan', async (request: PlanRequest, leaderAgents) => {
    const defined = await planDefinedTask(request, dependencies);
    if (defined !== undefined) return defined;
    const { output, by } = await makePlan(request, leaderAgents, dependencies);
    const { plan, policies } = acceptPlan(output, dependencies);
    if (request.plan !== undefined) return { plan, policies, by };
    return { plan: { ...plan, sharesKnowledge: plan.sharesKnowledge ?? true }, policies, by };
  });
}

/** Plans a turn or a task of the configuration. No agent takes part. Returns undefined for other tasks. */
export async function planDefinedTask(
  { task: name, input, plan, turn }: PlanRequest,
  dependencies: LeaderDependencies,
): Promise<Omit<PlanOutcome, 'term'> | undefined> {
  if (turn) return { ...acceptPlan(plan, dependencies), by: 'caller', defined: true };
  if (name === undefined) return undefined;
  const task = taskNamed(dependencies.tasks, name);
  const planned =
    task.run === undefined
      ? acceptPlan(await planOf(task, input), dependencies)
      : { plan: await planFunction(task, input, dependencies.artifacts), policies: {} };
  const queue = await queueField(task, input, planned.plan, dependencies.artifacts);
  return { ...planned, ...queue, by: name, defined: true };
}

/** Checks a plan that will run, and warns of its votes. */
function acceptPlan(output: unknown, dependencies: LeaderDependencies): CheckedPlan {
  const checked = checkPlan(output, dependencies);
  warnOfLimitedVoters(checked.plan.steps, dependencies.agents);
  return checked;
}

function checkPlan(output: unknown, { agents }: LeaderDependencies): CheckedPlan {
  const plan = validatePlan(output, new Set(rosterAgents(agents).map(({ name }) => name)));
  const policies = policiesOf(plan.steps.flatMap(agentsOf), agents);
  const problem = kindProblem(plan, policies);
  if (problem !== undefined) throw new CadreError('PlanInvalid', problem.message, { details: [problem] });
  return { plan, policies };
}

function makePlannerRole({ agents }: Roster, dependencies: LeaderDependencies): Role {
  const names = agents.map(({ name }) => name);
  const rules = [
    'You plan a task. Each step needs a different id of up to 63 letters, digits, ".", "_" or "-".',
    `A step can name only these agents, in this spelling: ${JSON.stringify(names)}`,
  ];
  return {
    rules: wording(rules.join('\n'), { role: 'planner', agents: names }),
    read: (output) => checkPlan(output, dependencies),
  };
}

/** Returns a plan that is not checked yet, and its author. */
async function makePlan(
  { goal, docs, encoding, plan }: PlanRequest,
  leaderAgents: LeaderAgents,
  dependencies: LeaderDependencies,
): Promise<{ output: unknown; by: string }> {
  if (plan !== undefined) return { output: plan, by: 'caller' };
  if (leaderAgents.has('planner')) {
    const roster = await leaderAgents.readRoster();
    warnOfMissingInputs(roster, dependencies.agents);
    const role = makePlannerRole(roster, dependencies);
    return leaderAgents.ask('planner', { goal, ...omitUndefined({ docs, encoding }), roster }, role);
  }
  return { output: planWithoutPlanner(goal, candidatesOf(rosterAgents(dependencies.agents))), by: 'leader' };
}
