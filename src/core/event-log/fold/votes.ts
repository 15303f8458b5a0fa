/** Changes of a task's state when an event of a vote occurs. */
import type { TaskEvent } from '../event';
import { type StepState, type TaskState, planStep, stepState } from '../state';
import type { CastBallot, Undecided } from '../../task/vote';
import type { FailureInfo } from '../../errors/failures';
import { omitUndefined } from '../../values/omit-undefined';
import { type Changes, type Put, withStep, withTerm } from './changes';
import { withLeaderFailure, withoutFailure } from './failures';

export const VOTE_CHANGES: Changes<
  | 'ballotRequested'
  | 'ballotCast'
  | 'ballotSpoiled'
  | 'ballotWithdrawn'
  | 'voteTimedOut'
  | 'arbitrationRequested'
  | 'arbitrationFailed'
  | 'voteDecided'
> = {
  ballotRequested: (state, { step, term }, put) => {
    const next = withTerm(state, term);
    if (stepState(state, step).kind !== 'waiting') return next;
    return withStep(next, step, { kind: 'voting', ballots: [], spoiled: 0, withdrawn: 0 }, put);
  },
  ballotCast: withBallot,
  ballotSpoiled: (state, { step }, put) =>
    withVote(state, step, (vote) => ({ ...vote, spoiled: vote.spoiled + 1 }), put),
  ballotWithdrawn: (state, { step }, put) =>
    withVote(state, step, (vote) => ({ ...vote, withdrawn: vote.withdrawn + 1 }), put),
  voteTimedOut: (state, { step }, put) => withArbitration(state, step, 'timeLimit', put),
  arbitrationRequested: (state, { step, term, why }, put) =>
    withArbitration(withTerm(state, term), step, why, put),
  arbitrationFailed: (state, { step, failure }, put) =>
    withArbitration(withLeaderFailure(state, { step, failure }), step, 'noQuorum', put, failure),
  voteDecided: (state, { step, outcome }) => withTerm(withoutFailure(state, step), outcome.term),
};

function withBallot(state: TaskState, event: TaskEvent & { type: 'ballotCast' }, put: Put): TaskState {
  const { step, voter, agent, choice, reason, countsAs } = event;
  const ballot: CastBallot = { voter, agent, choice, ...omitUndefined({ reason, countsAs }) };
  return withVote(state, step, (vote) => ({ ...vote, ballots: [...vote.ballots, ballot] }), put);
}

/** Changes a vote. The step is cancelled if a ballot was withdrawn and no ballots are outstanding. */
function withVote(
  state: TaskState,
  step: string,
  change: (before: StepState & { kind: 'voting' }) => StepState & { kind: 'voting' },
  put: Put,
): TaskState {
  const before = stepState(state, step);
  if (before.kind !== 'voting') return state;
  const vote = change(before);
  const closed = vote.ballots.length + vote.spoiled + vote.withdrawn;
  const voters = planStep(state, step)?.vote?.agents.length ?? 0;
  const cancelled = vote.withdrawn > 0 && closed >= voters;
  return withStep(state, step, cancelled ? { kind: 'cancelled' } : vote, put);
}

function withArbitration(
  state: TaskState,
  step: string,
  why: Undecided,
  put: Put,
  failure?: FailureInfo,
): TaskState {
  const before = stepState(state, step);
  if (before.kind !== 'voting' && before.kind !== 'arbitrating') return state;
  const { ballots } = before;
  return withStep(
    state,
    step,
    {
      kind: 'arbitrating',
      ballots,
      why: before.kind === 'arbitrating' ? before.why : why,
      ...omitUndefined({ failure }),
    },
    put,
  );
}
