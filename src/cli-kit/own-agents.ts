import { isToolAgent } from '../activities/definition/model-agent-mark';
import { PERSON } from '../core/naming/names';

/** Returns the names of a team's agents, without those that Cadre adds for tools and for questions to people. */
export function listOwnAgents(agents: readonly { readonly name: string }[]): string[] {
  return agents.filter((agent) => !isToolAgent(agent) && agent.name !== PERSON).map(({ name }) => name);
}
