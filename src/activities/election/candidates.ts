/** Finds the agents whose skills let them take over a failed step. */
import type { RosterEntry } from '../../core/attempt/policy';
import type { AssignRequest } from '../../core/election/leader-requests';
import { type RosterDependencies, rosterAgents } from './roster';

type Attempted = Pick<AssignRequest, 'tried' | 'skills' | 'gated'>;

/** Returns true if an agent that may take over the step shares a skill with one that has tried it. */
export function hasCandidate(request: Attempted, { agents }: Pick<RosterDependencies, 'agents'>): boolean {
  const listed = rosterAgents(agents);
  const shared = sharedSkills(request, listed);
  return listed.some((agent) => shared(agent).length > 0);
}

type Skilled = Pick<RosterEntry, 'name' | 'skills'>;

/** Returns a function that lists the skills that qualify an agent for the step. */
export function sharedSkills(
  { tried, gated = [], skills: planned = [] }: Attempted,
  agents: readonly Skilled[],
): (agent: Skilled) => string[] {
  const present = agents.filter(({ name }) => tried.includes(name));
  const wanted = new Set([...planned, ...present.flatMap(({ skills }) => skills)]);
  const excluded = new Set([...tried, ...gated]);
  return ({ name, skills }) => (excluded.has(name) ? [] : skills.filter((skill) => wanted.has(skill)));
}
