/** Describes the team for its graph. Definitions can hold secrets, so only named fields are copied. */
import { readBuiltIn } from '../../../activities/definition/built-in-mark';
import type { AnyAgent } from '../../../activities/define-agent';
import { wholeTeam } from '../../../activities/delegation/whole-team';
import { LEADER_AGENTS } from '../../../activities/election/roster';
import { isToolAgent } from '../../../activities/definition/model-agent-mark';
import type { Task } from '../../../activities/tasks/define-task';
import { isTask } from '../../../activities/tasks/tasks-by-name';
import { fallbackOf } from '../../../core/attempt/policy';
import { readChecked } from '../../../models/checked-agent';
import { formatRange } from '../../../models/rules/call-rules';
import { listDeclaredTools } from '../../../models/tools/declared-tools';
import type { AgentSetup } from '../chat-api';
import type { MemberLink, TeamMember } from '../member-api';
import { makeBareMember, makeMemberId } from '../bare-member';
import { readAgentSetup } from '../server/agent-setup';
import { listApprovals } from './member-approvals';

/** Lists the agents and the targets of their links. The agent that asks a person appears only as such a target. */
export function listMembers(listed: readonly AnyAgent[]): TeamMember[] {
  const agents = wholeTeam(listed).filter((agent) => !isToolAgent(agent));
  const targets = new Set(agents.flatMap(listLinks).map(({ to }) => to));
  const shown = agents.filter((agent) => readBuiltIn(agent)?.kind !== 'person' || targets.has(agent.name));
  const members = new Map(shown.map((agent) => [agent.name, describeAgent(agent)]));
  for (const task of agents.flatMap(listCalledTasks)) {
    const member = makeBareMember({ kind: 'task', name: task.name }, task.description);
    members.set(member.id, member);
  }
  for (const id of targets) {
    if (!members.has(id)) members.set(id, makeBareMember({ kind: 'agent', name: id }));
  }
  return [...members.values()];
}

function describeAgent(agent: AnyAgent): TeamMember {
  const checked = readChecked(agent);
  const setup = readAgentSetup(agent);
  const keys = [agent.resolvedPolicy.breaker?.key, ...(setup?.models.slice(1) ?? [])];
  return {
    id: agent.name,
    name: agent.name,
    kind: 'agent',
    ...(LEADER_AGENTS.some((name) => name === agent.name) && { isLeaderAgent: true }),
    description: agent.description,
    ...(setup && { setup: { ...setup, tools: listTools(agent, setup) } }),
    links: listLinks(agent),
    calls: [...(checked?.rules ?? [])].map(([name, range]) => ({ name, range: formatRange(range) })),
    approvals: listApprovals(agent),
    canUndo: agent.compensate !== undefined,
    undoableTools: [...(checked?.factory.toolSteps.keys() ?? [])],
    breakers: keys.filter((key) => key !== undefined),
  };
}

/** Includes the tools of a workspace, a memory and MCP servers. Delegates are links instead. */
function listTools(agent: AnyAgent, { tools }: AgentSetup): AgentSetup['tools'] {
  const descriptions = new Map(tools.map(({ name, description }) => [name, description]));
  return listDeclaredTools(agent)
    .filter(({ name }) => !readChecked(agent)?.delegates.has(name))
    .map(({ name }) => ({ name, description: descriptions.get(name) ?? '' }));
}

function listLinks(agent: AnyAgent): MemberLink[] {
  const links = [...(readChecked(agent)?.delegates.values() ?? [])].map(
    (one): MemberLink => ({ kind: one.isHandoff ? 'handoff' : 'delegate', to: identify(one.agent) }),
  );
  for (const called of agent.agents ?? []) {
    if (isToolAgent(called) || links.some(({ to }) => to === called.name)) continue;
    links.push({ kind: 'delegate', to: called.name });
  }
  const fallback = fallbackOf(agent.resolvedPolicy);
  return fallback === undefined ? links : [...links, { kind: 'fallback', to: fallback }];
}

function listCalledTasks(agent: AnyAgent): Task[] {
  return [...(readChecked(agent)?.delegates.values() ?? [])].map((one) => one.agent).filter(isTask);
}

function identify(member: AnyAgent | Task): string {
  return makeMemberId({ kind: isTask(member) ? 'task' : 'agent', name: member.name });
}
