import { omitErrorFields } from '../../core/errors/error-fields';
import { CadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import type { AssignOutcome, AssignRequest } from '../../core/election/leader-requests';
import type { Roster, RosterEntry } from '../../core/attempt/policy';
import { type LeaderActivity, type LeaderDependencies, leaderActivity } from './leader-activity';
import type { Role } from './role';
import { policiesOf } from '../saga/pin';
import { type RosterDependencies, makeRoster, readWorkload } from './roster';
import { hasCandidate, sharedSkills } from './candidates';
import { wording } from '../../util/wording';

type Choice = Omit<AssignOutcome, 'term' | 'decisions'>;

/**
 * Makes the activity that gives a step to another agent. If the team has an `assigner`, it chooses. Otherwise
 * the leader takes the agent with the most skills in common with those that tried. Agents with a closed
 * breaker come first.
 */
export function assignActivity(
  dependencies: LeaderDependencies,
): LeaderActivity<AssignRequest, AssignOutcome> {
  return leaderActivity(dependencies, 'name another agent', async (request: AssignRequest, leaderAgents) => {
    if (!leaderAgents.has('assigner')) return assignBySkills(request, dependencies);
    const { gated = [], workload: _inRoster, isFailureTrusted, ...shown } = request;
    // Cassettes compare the whole roster, so the gated agents stay in it.
    const roster = await leaderAgents.readRoster();
    // Recorded calls of a model have the failure in their key.
    const failure = omitErrorFields(request.failure);
    const role = makeAssignerRole(request, roster);
    const origins = new Map(isFailureTrusted ? [] : [['failure', `agent ${request.tried.at(-1)}`]]);
    const input = { ...shown, failure, roster };
    const { output } = await leaderAgents.ask('assigner', input, role, { origins });
    const choice = role.read(output);
    const needsApproval = gated.some((agent) => agent === choice.agent);
    return withPolicy(needsApproval ? mostSkilled(request, roster.agents) : choice, dependencies);
  });
}

/** Chooses another agent without an `assigner`. */
export async function assignBySkills(
  request: AssignRequest,
  dependencies: RosterDependencies,
): Promise<Choice> {
  // The roster costs requests to the server.
  const agents = hasCandidate(request, dependencies)
    ? makeRoster(dependencies, await readWorkload(dependencies)).agents
    : [];
  return withPolicy(mostSkilled(request, agents), dependencies);
}

function withPolicy(choice: Choice, { agents }: RosterDependencies): Choice {
  if (choice.agent === undefined) return choice;
  const { [choice.agent]: policy } = policiesOf([choice.agent], agents);
  return policy === undefined ? choice : { ...choice, policy };
}

function makeAssignerRole({ tried }: AssignRequest, roster: Roster): Role<Choice> {
  const others = roster.agents.map(({ name }) => name).filter((name) => !tried.includes(name));
  return {
    rules: wording(
      `You choose who takes over a failed step. \`agent\` must be absent, null or one of these names: ${JSON.stringify(others)}`,
      { role: 'assigner', agents: others },
    ),
    read: (output) => choiceOf(output, others),
  };
}

/** Parses the output of an `assigner`: `{ agent?, reason? }`. */
function choiceOf(output: unknown, others: readonly string[]): Choice {
  const { agent, reason } = isRecord(output) ? output : {};
  const because = typeof reason === 'string' ? reason : 'the assigner gave no reason';
  if (agent === undefined || agent === null) return { by: 'assigner', reason: because };
  if (typeof agent === 'string' && others.includes(agent)) {
    return { agent, by: 'assigner', reason: because };
  }
  throw new CadreError(
    'AgentOutputInvalid',
    `Expected the assigner to choose an agent of the roster that has not tried the step, got ${JSON.stringify(agent).slice(0, 80)}`,
  );
}

function mostSkilled(request: AssignRequest, agents: readonly RosterEntry[]): Choice {
  const { tried, gated } = request;
  const shared = sharedSkills(request, agents);
  const [best] = agents
    .filter((entry) => shared(entry).length > 0)
    .sort(
      (a, b) =>
        callable(b) - callable(a) || shared(b).length - shared(a).length || readiness(b) - readiness(a),
    );
  if (best === undefined) {
    const skipped = gated === undefined ? '' : ` (not considered without an approval: ${gated.join(', ')})`;
    return { by: 'leader', reason: `no other agent has a skill of ${tried.join(', ')}${skipped}` };
  }
  return {
    agent: best.name,
    by: 'leader',
    reason: `shares ${shared(best).join(', ')} with ${tried.join(', ')}`,
  };
}

/** Returns a lower number for an agent whose breaker is not closed. */
function callable({ breaker }: RosterEntry): number {
  return breaker === undefined ? 1 : 0;
}

/** Returns a higher number for a shorter queue, and the lowest one for an agent without workers. */
function readiness({ queue }: RosterEntry): number {
  return queue.pollers === 0 ? Number.NEGATIVE_INFINITY : -(queue.backlog ?? 0);
}
