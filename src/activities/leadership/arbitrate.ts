import { budgetReached } from '../../core/budget/budget';
import { CadreError } from '../../core/failures';
import { isRecord } from '../../core/json';
import type { ArbitrateOutcome, ArbitrateRequest } from '../../core/task/leader-requests';
import { ballotOf, tallyOf } from '../../core/task/vote';
import { type LeaderActivity, type LeaderDependencies, leaderActivity } from './leader-activity';

type Choice = Omit<ArbitrateOutcome, 'term' | 'decisions'>;

/**
 * Makes the activity that decides a vote without a quorum. If the team has an `arbiter`, it decides.
 * Otherwise the answer with the most ballots wins. If there is a tie, the earliest voter's answer wins.
 */
export function arbitrateActivity(
  dependencies: LeaderDependencies,
): LeaderActivity<ArbitrateRequest, ArbitrateOutcome> {
  return leaderActivity(dependencies, 'decide the vote', async (request: ArbitrateRequest, leaderAgents) => {
    if (request.short !== undefined) throw budgetReached(request.short);
    return leaderAgents.has('arbiter')
      ? arbitersChoice((await leaderAgents.ask('arbiter', request)).output, request)
      : plurality(request);
  });
}

/** Parses the output of an `arbiter`: `{ choice, reason? }`. */
function arbitersChoice(output: unknown, { choices }: ArbitrateRequest): Choice {
  if (!isRecord(output) || !('choice' in output)) {
    const got = JSON.stringify(output)?.slice(0, 80) ?? 'nothing';
    throw new CadreError('AgentOutputInvalid', `Expected the arbiter to return { choice }, got ${got}`);
  }
  const { choice, reason = 'the arbiter gave no reason' } = ballotOf(output, choices);
  return { choice, by: 'arbiter', reason };
}

/** Returns the answer with the most ballots. Throws VoteUndecided if there is none. */
export function plurality({ ballots, why }: ArbitrateRequest): Choice {
  const [first, second] = tallyOf(ballots);
  if (first === undefined) {
    throw new CadreError('VoteUndecided', `No voter returned a valid answer (${why})`);
  }
  const tied = second?.ballots === first.ballots;
  const votes = first.ballots === 1 ? '1 ballot' : `${first.ballots} ballots`;
  return {
    choice: first.choice,
    by: 'leader',
    reason: tied ? `tie with ${votes} each: the earliest voter's answer wins` : `most ballots: ${votes}`,
  };
}
