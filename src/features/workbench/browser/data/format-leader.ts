import type { LeaderReport } from '../../../../client/election/leader';
import { NEXT_DECISION_ELECTS } from '../../../../core/election/details';
import { isAsleep } from '../../../../core/election/election';
import { duration } from '../../../../format/units';

/** Describes who makes the team's decisions. Only a team that holds an election can lack a leader. */
export function formatLeader(
  { leader, term, status, deciders, past, candidates }: Omit<LeaderReport, 'cadre' | 'election'>,
  now: number,
): string {
  if (leader !== undefined)
    return `${leader.identity} leads in term ${term}, for ${duration(Math.max(0, now - leader.since))}.`;
  if (deciders !== undefined) {
    const decider = deciders.length === 0 ? 'a function' : 'a worker';
    return `The team needs no election: Temporal gives each decision to ${decider}.`;
  }
  if (candidates.length > 0 && isAsleep({ term, past })) return `The team is idle: ${NEXT_DECISION_ELECTS}.`;
  return status === 'none'
    ? 'No election is running.'
    : 'There is no leader. The election waits for a candidate.';
}
