import type { LeaderReport } from '../../../../client/election/leader';
import { duration } from '../../../../format/units';

/** Describes who makes the team's decisions. Only a team that holds an election can lack a leader. */
export function formatLeader(
  { leader, term, status, deciders }: Pick<LeaderReport, 'leader' | 'term' | 'status' | 'deciders'>,
  now: number,
): string {
  if (leader !== undefined)
    return `${leader.identity} leads in term ${term}, for ${duration(Math.max(0, now - leader.since))}.`;
  if (deciders !== undefined) {
    const decider = deciders.length === 0 ? 'a function' : 'a worker';
    return `The team needs no election: Temporal gives each decision to ${decider}.`;
  }
  return status === 'none'
    ? 'No election is running.'
    : 'There is no leader. The election waits for a candidate.';
}
