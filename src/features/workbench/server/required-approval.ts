/** Decides if an agent that runs alone needs an approval. A rule that depends on a caller's run counts as a yes. */
import { hasBuiltInAct, readBuiltIn } from '../../../activities/definition/built-in-mark';
import type { AnyAgent } from '../../../activities/define-agent';
import { listNamedHandoffs } from '../../../activities/definition/model-agent-mark';
import type { Task } from '../../../activities/tasks/define-task';
import { fallbackOf } from '../../../core/attempt/policy';
import { APPROVAL_VALID_FOR, type Approval } from '../../../core/task/approval';
import { isRecord, valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';

export interface TeamMembers {
  readonly agents: readonly AnyAgent[];
  readonly tasks: readonly Task[];
}

interface RequiredApproval {
  readonly approval: Approval;
  readonly reason: string;
}

/** Matches the option of `call` and `step` in source code. The source of a helper function is not available. */
const APPROVAL_OPTION = /\bapproval['"]?\s*[:,}]/;

/** Returns the approval with the shortest time limits of all callers, or undefined if none is needed. */
export function findRequiredApproval(agent: AnyAgent, team: TeamMembers): RequiredApproval | undefined {
  const required: RequiredApproval[] = [
    ...team.agents.flatMap((caller) => listDeclaredApprovals(caller, agent)),
    // A step with an approval asks again for each agent that takes it over.
    ...listReplacements(agent, team.agents).flatMap((other) =>
      explainApprovals(team.agents, other, 'can replace this agent'),
    ),
    ...team.agents
      .filter(({ resolvedPolicy }) => fallbackOf(resolvedPolicy) === agent.name)
      .flatMap((other) => explainApprovals(team.agents, other, 'falls back to this agent')),
    ...listApprovalsFromAbove(agent, team.agents),
    ...listDecidingCallers(agent, team).map(({ name }) => ({
      approval: {},
      reason: `the code of ${name} decides which of its calls need one`,
    })),
  ];
  const [first] = required;
  if (first === undefined) return undefined;
  const findShortest = (field: keyof Approval, byDefault: number): number | undefined => {
    const shortest = Math.min(...required.map(({ approval }) => approval[field] ?? byDefault));
    return shortest === byDefault ? undefined : shortest;
  };
  const limits = {
    answerWithin: findShortest('answerWithin', Infinity),
    validFor: findShortest('validFor', APPROVAL_VALID_FOR),
  };
  return { approval: omitUndefined(limits), reason: first.reason };
}

/** Reads the entries of a model agent's `agents`, which include its background jobs. */
function listDeclaredApprovals(caller: AnyAgent, { name }: AnyAgent): RequiredApproval[] {
  const entries: unknown[] = [valueAt(readBuiltIn(caller)?.options, ['agents']) ?? []].flat();
  return entries.flatMap((entry) => {
    const approval = valueAt(entry, ['approval']);
    if (!approval || valueAt(entry, ['agent', 'name']) !== name) return [];
    return { approval: isRecord(approval) ? approval : {}, reason: `${caller.name} needs one to call it` };
  });
}

function explainApprovals(
  callers: readonly AnyAgent[],
  other: AnyAgent,
  relation: string,
): RequiredApproval[] {
  return callers
    .flatMap((caller) => listDeclaredApprovals(caller, other))
    .map(({ approval }) => ({ approval, reason: `${other.name} needs one and ${relation}` }));
}

/** The rules of higher callers keep their agents from replacing a delegate of `agent`. Its own task lacks these rules. */
function listApprovalsFromAbove(agent: AnyAgent, agents: readonly AnyAgent[]): RequiredApproval[] {
  const above = agents.filter((caller) => listBelow(caller, agents).includes(agent));
  const replacements = new Set(listBelow(agent, agents).flatMap((one) => listReplacements(one, agents)));
  return [...replacements].flatMap((other) => explainApprovals(above, other, 'can replace a delegate'));
}

/** Returns the delegates and handoffs of `agent`, at any depth. */
function listBelow(agent: AnyAgent, agents: readonly AnyAgent[]): AnyAgent[] {
  const found = new Set([agent]);
  // The loop also visits the agents that it adds.
  for (const caller of found) {
    const callees = listCallees(caller);
    for (const other of agents) if (callees.includes(other.name)) found.add(other);
  }
  return [...found].slice(1);
}

function listCallees(caller: AnyAgent): string[] {
  return [...(caller.agents ?? []).map(({ name }) => name), ...listNamedHandoffs(caller)];
}

/** Returns the agents that can take over a step of `agent`, directly or after another replacement. */
function listReplacements(agent: AnyAgent, agents: readonly AnyAgent[]): AnyAgent[] {
  const hasAssigner = agents.some(({ name }) => name === 'assigner');
  const found = new Set([agent]);
  // The loop also visits the agents that it adds.
  for (const { skills, resolvedPolicy } of found) {
    for (const other of agents) {
      const sharesSkill = other.skills.some((skill) => skills.includes(skill));
      if (hasAssigner || sharesSkill || other.name === fallbackOf(resolvedPolicy)) found.add(other);
    }
  }
  return [...found].slice(1);
}

/** Returns the callers that decide at run time. Code can call any agent of the team. */
function listDecidingCallers(agent: AnyAgent, { agents, tasks }: TeamMembers): (AnyAgent | Task)[] {
  const others = agents.filter((caller) => caller !== agent);
  return [
    ...others.filter((caller) => hasSdkRule(caller, agent)),
    ...others.filter((caller) => !hasBuiltInAct(caller) && APPROVAL_OPTION.test(caller.act.toString())),
    ...tasks.filter(({ planCode = '' }) => APPROVAL_OPTION.test(planCode)),
  ];
}

/** Returns true if `toolApproval` of a ToolLoopAgent covers its call of the agent, or its handoff. */
function hasSdkRule(caller: AnyAgent, { name }: AnyAgent): boolean {
  const rules = valueAt(readBuiltIn(caller)?.options, ['agent', 'settings', 'toolApproval']);
  if (!listCallees(caller).includes(name)) return false;
  if (!isRecord(rules)) return typeof rules === 'function';
  // The tool of a handoff to a long name is shortened.
  return Object.keys(rules).some((tool) => tool === name || `transfer_to_${name}`.startsWith(tool));
}
