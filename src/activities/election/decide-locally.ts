/**
 * The local activity that plans, assigns and arbitrates for a turn or a task from `defineTask` if no agent takes part.
 *
 * 1. A decision that lets a step start has the current term, so the holder of the lease makes it.
 * 2. If the election may sleep, any candidate makes it in the latest term. It neither wakes the election nor keeps it awake.
 * 3. The result null passes the work to the leader's queue. So does a failure: the leader retries and reports it.
 */
import type { LeaderOutcome } from '../../core/election/leader-requests';
import type { LocalDecision, LocalDecisionRequest, LocalWork } from '../../core/election/local-decisions';
import { assertNever } from '../../core/values/json';
import { plurality } from './arbitrate';
import { assignBySkills } from './assign';
import { hasCandidate } from './candidates';
import type { LeaderDependencies, LeaderTerm } from './leader-activity';
import { planDefinedTask } from './plan';
import { warnOfSplitBallots } from './warn-of-ballots';

interface LocalDependencies extends LeaderDependencies {
  /** Present if this worker is a candidate in an election that may sleep. */
  readonly latestTerm?: { read(): Promise<number | undefined> } | undefined;
}

export function decideLocallyActivity(
  dependencies: LocalDependencies,
): (request: LocalDecisionRequest) => Promise<LocalDecision | null> {
  return async (request) => {
    const outcome = await decideInTerm(request, dependencies).catch(() => undefined);
    const { kind, step, requested } = request;
    return outcome === undefined ? null : { kind, step, requested, outcome };
  };
}

async function decideInTerm(
  work: LocalDecisionRequest,
  dependencies: LocalDependencies,
): Promise<LeaderOutcome | undefined> {
  const lead = await findTerm(work, dependencies);
  const term = lead?.term ?? work.term;
  // Only a leader can raise the election above the term of the task.
  if (!lead?.held() || term < work.term) return undefined;
  const decision = await decide(work, dependencies);
  return decision !== undefined && lead.held() ? { ...decision, term } : undefined;
}

/** Returns the term in which this worker may decide, or undefined if it may not. */
async function findTerm(
  work: LocalDecisionRequest,
  dependencies: LocalDependencies,
): Promise<Pick<LeaderTerm, 'term' | 'held'> | undefined> {
  const startsNothing = work.kind === 'assign' && !hasCandidate(work.request, dependencies);
  if (startsNothing) return { term: work.term, held: () => true };
  if (dependencies.latestTerm === undefined) return dependencies.term();
  const term = await dependencies.latestTerm.read();
  return term === undefined ? undefined : { term, held: () => true };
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
