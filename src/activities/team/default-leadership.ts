import type { CadreConfig, Leadership } from '../define-config';
import { LEADER_AGENTS } from '../election/roster';

type Team = Pick<CadreConfig, 'agents' | 'embedded' | 'leadership' | 'lease'>;

/**
 * Gives `team` the default leadership of `defineTeam`, unless it names one, and returns it. The default is not
 * enumerable. So a copy such as `{ ...team, agents }` gets its own default, and keeps only an explicit value.
 */
export function addDefaultLeadership<Given extends Team>(team: Given): Given {
  if (team.leadership !== undefined) return team;
  return Object.defineProperty(team, 'leadership', {
    configurable: true,
    enumerable: false,
    // Without a value, a worker holds an election unless it uses worker versions.
    get: (): Leadership | undefined => (needsElection(team) ? undefined : 'server'),
    set: (value: Leadership | undefined): void => {
      Object.defineProperty(team, 'leadership', { value, enumerable: true, writable: true });
    },
  });
}

export function needsElection({ agents = [], embedded = false, lease }: Team): boolean {
  return (
    embedded || lease !== undefined || agents.some(({ name }) => LEADER_AGENTS.some((one) => one === name))
  );
}
