/**
 * The local activity that plans, assigns and arbitrates for a turn or a task from `defineTask` if no agent takes part.
 *
 * 1. A decision that lets a step start has the current term. Only the holder of the lease knows this term.
 * 2. The result null passes the work to the leader's queue. So does a failure: the leader retries and reports it.
 */
import type { LeaderOutcome } from '../../core/election/leader-requests';
import type { LocalDecision, LocalDecisionRequest, LocalWork } from '../../core/election/local-decisions';
import { assertNever } from '../../core/values/json';
import { plurality } from './arbitrate';
import { assignBySkills } from './assign';
import { hasCandidate } from './candidates';
import type { LeaderDependencies } from './leader-activity';
import { planDefinedTask } from './plan';
import { warnOfSplitBallots } from './warn-of-ballots';

export function decideLocallyActivity(
  dependencies: LeaderDependencies,
): (request: LocalDecisionRequest) => Promise<LocalDecision | null> {
  return async (request) => {
    const outcome = await decideInTerm(request, dependencies).catch(() => undefined);
    const { kind, step, requested } = request;
    return outcome === undefined ? null : { kind, step, requested, outcome };
  };
}

async function decideInTerm(
  work: LocalDecisionRequest,
  dependencies: LeaderDependencies,
): Promise<LeaderOutcome | undefined> {
  const startsNothing = work.kind === 'assign' && !hasCandidate(work.request, dependencies);
  const lead = startsNothing ? { term: work.term, held: () => true } : dependencies.term();
  const term = lead?.term ?? work.term;
  if (!lead?.held() || term < work.term) return undefined;
  const decision = await decide(work, dependencies);
  return decision !== undefined && lead.held() ? { ...decision, term } : undefined;
}

async function decide(work: LocalWork, dependencies: LeaderDependencies): Promise<object | undefined> {
  const { agents } = dependencies;
  switch (work.kind) {
    case 'plan':
      return planDefinedTask(work.request, dependencies);
    case 'assign':
      return agents.has('assigner') ? undefined : assignBySkills(work.request, dependencies);
    case 'arbitrate':
      if (agents.has('arbiter') || work.request.short !== undefined) return undefined;
      warnOfSplitBallots(work.request, agents);
      return plurality(work.request);
    default:
      return assertNever(work);
  }
}
