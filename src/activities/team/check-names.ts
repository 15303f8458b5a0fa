/** Checks the names by which the agents of a team refer to each other. */
import { CadreError } from '../../core/errors/failures';
import type { AnyAgent } from '../define-agent';
import { isToolAgent, listNamedHandoffs } from '../definition/model-agent-mark';

/** `team` includes the delegates. Throws ConfigInvalid for a handoff to an unknown name, and for two agents with one name. */
export function checkNames(team: readonly AnyAgent[]): void {
  const byName = new Map(team.map((agent) => [agent.name, agent]));
  for (const agent of team)
    for (const name of listNamedHandoffs(agent)) findHandoff(agent.name, name, byName);
  refuseNamesakes(team);
}

/** Throws ConfigInvalid if a call of a delegate would reach another agent of that name. `team` includes the delegates. */
export function refuseNamesakes(team: readonly AnyAgent[]): void {
  const byName = new Map(team.map((agent) => [agent.name, agent]));
  for (const agent of team)
    for (const delegate of agent.agents ?? []) refuseNamesake(agent, delegate, byName.get(delegate.name));
}

/** Returns the agent that `owner` names in its `handoffs`. Throws ConfigInvalid. */
export function findHandoff(owner: string, name: string, team: ReadonlyMap<string, AnyAgent>): AnyAgent {
  const found = team.get(name);
  if (found !== undefined && !isToolAgent(found)) return found;
  const names = [...team.values()].filter((agent) => !isToolAgent(agent)).map((agent) => agent.name);
  throw new CadreError(
    'ConfigInvalid',
    `Expected \`handoffs\` of agent "${owner}" to name an agent of the team (${names.join(', ')}), got "${name}". Correct the name, or add that agent to \`agents\` of the team`,
  );
}

function refuseNamesake(caller: AnyAgent, delegate: AnyAgent, member: AnyAgent | undefined): void {
  // A copy with other settings, such as a pool, is still the same agent. A tool's step follows its agent.
  if (member === undefined || member.act === delegate.act || isToolAgent(delegate)) return;
  throw new CadreError(
    'ConfigInvalid',
    `Two different agents are named "${delegate.name}": one in \`agents\` of "${caller.name}", and another in the team. Rename one of them, or list the same agent in both places. To hand a conversation back, write the name in \`handoffs\``,
  );
}
