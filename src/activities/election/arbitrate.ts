import { budgetReached } from '../../core/budget/budget';
import { CadreError } from '../../core/errors/failures';
import { isRecord, shownJson } from '../../core/values/json';
import type { ArbitrateOutcome, ArbitrateRequest, VoteRule } from '../../core/election/leader-requests';
import { type CastBallot, ballotOf, ballotsNeeded, requiresQuorum, tallyOf } from '../../core/task/vote';
import { type LeaderActivity, type LeaderDependencies, leaderActivity } from './leader-activity';
import { inputSteps } from '../../core/task/step-inputs';
import { loadInput } from '../agent-activity';
import { type Role, type UntrustedOutputs, describeChoices } from './role';
import { countOf } from '../../core/text/count-of';
import { omitUndefined } from '../../core/values/omit-undefined';
import { warnOfSplitBallots } from './warn-of-ballots';
import { wording } from '../../util/wording';

type Choice = Omit<ArbitrateOutcome, 'term' | 'decisions'>;

/** Makes the activity that decides a vote without a quorum: by the team's `arbiter`, or as {@link plurality} does. */
export function arbitrateActivity(
  dependencies: LeaderDependencies,
): LeaderActivity<ArbitrateRequest, ArbitrateOutcome> {
  return leaderActivity(dependencies, 'decide the vote', async (request: ArbitrateRequest, leaderAgents) => {
    if (request.short !== undefined) throw budgetReached(request.short);
    warnOfSplitBallots(request, dependencies.agents);
    if (!leaderAgents.has('arbiter')) return plurality(request);
    if (request.rule?.requireQuorum === true) throw missedQuorum(request, request.rule);
    const role = makeArbiterRole(request);
    const input = await makeArbitersInput(request, dependencies);
    const { output, by } = await leaderAgents.ask('arbiter', input, role, listUntrustedBallots(request));
    const isTrusted = dependencies.agents.get(by)?.resolvedPolicy.trusted;
    return { ...role.read(output), ...omitUndefined({ isTrusted }) };
  });
}

async function makeArbitersInput(
  { rule: _rule, view: _view, voted, ...request }: ArbitrateRequest,
  { artifacts }: LeaderDependencies,
): Promise<unknown> {
  const ballots = sortBallots(request).map(({ countsAs: _countsAs, ...ballot }) => ballot);
  if (voted === undefined) return { ...request, ballots };
  return { ...request, ballots, input: await loadInput(voted, artifacts) };
}

/** The request has the ballots in the order of their arrival. */
function sortBallots({ ballots }: ArbitrateRequest): CastBallot[] {
  return ballots.toSorted((a, b) => a.voter - b.voter);
}

function listUntrustedBallots(request: ArbitrateRequest): UntrustedOutputs {
  const { untrustedVoters = [] } = request.rule ?? {};
  const origins = sortBallots(request).flatMap(({ agent }, index) =>
    untrustedVoters.includes(agent) ? [[String(index), `agent ${agent}`] as const] : [],
  );
  return { field: 'ballots', origins: new Map(origins) };
}

function makeArbiterRole(request: ArbitrateRequest): Role<Choice> {
  const { choices, voted = {} } = request;
  const task = 'You decide a vote that has missed its quorum. Put your decision into `choice`.';
  return {
    rules: wording(choices === undefined ? task : `${task}\n${describeChoices(choices, inputSteps(voted))}`, {
      role: 'arbiter',
      choices,
    }),
    read: (output) => arbitersChoice(output, request),
  };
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

/**
 * Returns the answer with the most ballots. Throws VoteUndecided if the vote requires its quorum, has no ballots, is
 * tied, or might have ended differently with the missing ballots.
 */
export function plurality(request: ArbitrateRequest): Choice {
  const { ballots, why, rule } = request;
  const [first, second] = tallyOf(ballots);
  if (first === undefined) throw undecided(`No voter returned a valid answer (${why})`, request);
  if (rule !== undefined && requiresQuorum(rule)) throw missedQuorum(request, rule);
  const voters = rule?.voters ?? ballots.length;
  const tally = formatTally(ballots, voters);
  const margin = first.ballots - (second?.ballots ?? 0);
  if (margin === 0)
    throw undecided(`The vote is a tie: ${tally}. Add a voter, or an agent named "arbiter"`, request);
  // A program that sets a time limit has chosen to decide without the slow voters.
  const isCutOffOnPurpose = why === 'timeLimit' && rule?.timeLimit !== undefined;
  if (!isCutOffOnPurpose && voters - ballots.length >= margin)
    throw undecided(`The missing ballots could have changed the result of the vote: ${tally}`, request);
  const reason = `most ballots: ${countOf(first.ballots, 'ballot')}`;
  return { choice: first.choice, by: 'leader', isTrusted: true, reason };
}

function missedQuorum(request: ArbitrateRequest, { voters, quorum = 'majority' }: VoteRule): CadreError {
  const needed = `${ballotsNeeded(quorum, voters)} equal ballots of ${voters} (${quorum})`;
  return undecided(`The vote needs ${needed}, and got: ${formatTally(request.ballots, voters)}`, request);
}

function formatTally(ballots: readonly CastBallot[], voters: number): string {
  const counts = tallyOf(ballots).map(({ choice, ballots: count }) => `${count} for ${shownJson(choice)}`);
  const missing = voters - ballots.length;
  return [...counts, ...(missing === 0 ? [] : [`${missing} missing`])].join(', ');
}

function undecided(message: string, { ballots, rule }: ArbitrateRequest): CadreError {
  const details = { tally: tallyOf(ballots), ...omitUndefined({ voters: rule?.voters }) };
  return new CadreError('VoteUndecided', message, { details });
}
