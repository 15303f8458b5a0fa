import { toApplicationFailure } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import { type ResolvedPolicy, fallbackOf } from '../../core/attempt/policy';
import type { PinOutcome, PinRequest } from '../../core/task/activity-payloads';
import { type Plan, agentsOf, kindProblem, validatePlan } from '../../core/task/plan';
import type { AnyAgent } from '../define-agent';
import { isModelAgent, readGatedAgents, readWritesMark } from '../definition/model-agent-mark';

/** Local activity that returns the policies of a saga's agents. Fails with AgentUnknown. */
export type PinActivity = (request: PinRequest) => Promise<PinOutcome>;

/** Makes the activity `pin`. It returns the policies of the requested agents, or of all agents by default. */
export function pinActivity(agents: ReadonlyMap<string, AnyAgent>): PinActivity {
  return ({ agents: names = [...agents.keys()], ...pinned }) => {
    const unknown = names.filter((name) => !agents.has(name));
    if (unknown.length === 0) return Promise.resolve({ policies: policiesOf(names, agents), ...pinned });
    const message = `No agent is named ${unknown.join(', ')} (agents: ${[...agents.keys()].join(', ')})`;
    return Promise.reject(toApplicationFailure(new CadreError('AgentUnknown', message)));
  };
}

/** Checks `plan` against the team, and returns the policies of its agents. Throws PlanInvalid. */
export function checkedPolicies(
  plan: Plan,
  agents: ReadonlyMap<string, AnyAgent>,
): Record<string, ResolvedPolicy> {
  validatePlan(plan, new Set(agents.keys()));
  const policies = policiesOf(plan.steps.flatMap(agentsOf), agents);
  const problem = kindProblem(plan, policies);
  if (problem !== undefined) throw new CadreError('PlanInvalid', problem.message, { details: [problem] });
  return policies;
}

/** Returns the policies of the agents in `names` that exist, and of their fallbacks. */
export function policiesOf(
  names: readonly string[],
  agents: ReadonlyMap<string, AnyAgent>,
): Record<string, ResolvedPolicy> {
  const policies: Record<string, ResolvedPolicy> = {};
  const left = [...names];
  for (let name = left.shift(); name !== undefined; name = left.shift()) {
    const agent = agents.get(name);
    if (agent === undefined || Object.hasOwn(policies, name)) continue;
    const { resolvedPolicy, skills } = agent;
    // The history does not show whether a local agent runs, so a sender could not learn the fate of its text.
    const steerable = isModelAgent(agent) && !resolvedPolicy.local;
    const gatedAgents = readGatedAgents(agent);
    const writes = readWritesMark(agent);
    const policy = {
      ...resolvedPolicy,
      ...(steerable && { steerable }),
      ...(writes && { writes }),
      ...(gatedAgents && { gatedAgents }),
    };
    policies[name] = skills.length === 0 ? policy : { ...policy, skills };
    const fallback = fallbackOf(policy);
    if (fallback !== undefined) left.push(fallback);
  }
  return policies;
}
