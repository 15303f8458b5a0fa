/** Voters and leader agents run no step, so they cannot call agents, run tools with `compensate` or ask a person. */
import { CadreError } from '../../core/errors/failures';
import { PERSON } from '../../core/naming/names';
import type { Step } from '../../core/task/plan';
import { warnOnce } from '../../util/warn-of-options';
import type { Ask } from '../questions/ask';
import type { AnyAgent } from '../define-agent';
import type { CallAgent } from '../delegation/call';
import { isModelAgent, listStepOnlyTools } from '../definition/model-agent-mark';

const ADVICE = "Do that work in a step before the vote, and put its result into the vote's input";

export const refuseVotersCall: CallAgent = () =>
  Promise.reject(
    new CadreError('CallInvalid', `A voter cannot call agents or run tools with \`compensate\`. ${ADVICE}`),
  );

export const refuseVotersQuestion: Ask = () =>
  Promise.reject(new CadreError('QuestionInvalid', `A voter cannot ask a person. ${ADVICE}`));

/** Warns once of each voter in `steps` that has something that it cannot use. */
export function warnOfLimitedVoters(steps: readonly Step[], team: ReadonlyMap<string, AnyAgent>): void {
  for (const name of steps.flatMap(({ vote }) => vote?.agents ?? [])) {
    const voter = team.get(name);
    if (voter !== undefined) warnIfLimited('voter', voter, ADVICE);
  }
}

export function warnOfLimitedLeaderAgent(agent: AnyAgent): void {
  warnIfLimited('leader agent', agent, 'Do that work in a step of the plan');
}

function warnIfLimited(role: string, agent: AnyAgent, advice: string): void {
  const unusable = listUnusable(agent);
  if (unusable.length === 0) return;
  warnOnce(
    `The ${role} "${agent.name}" cannot use ${unusable.join(', ')}: a ${role} cannot call agents, run tools with \`compensate\`, use the board or ask a person. ${advice}`,
    'CADRE_ROLE_LIMIT',
  );
}

function listUnusable(agent: AnyAgent): readonly string[] {
  if (agent.name === PERSON) return ['`context.ask`'];
  const names = isModelAgent(agent) ? listStepOnlyTools(agent) : (agent.agents ?? []).map(({ name }) => name);
  return names.map((name) => `"${name}"`);
}
