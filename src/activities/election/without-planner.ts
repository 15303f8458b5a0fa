import { CadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { PERSON } from '../../core/naming/names';
import type { Plan } from '../../core/task/plan';
import type { RosterEntry } from '../../core/attempt/policy';
import type { AnyAgent } from '../define-agent';
import { jsonSchemaOf } from '../schemas/json-schema';
import { firstCharacters } from '../../core/text/one-line';

/** Agent that may get the goal. */
type Candidate = Pick<RosterEntry, 'name' | 'input'>;

/** Returns the agents that may get the goal: all except `person` and the delegates of other agents. */
export function candidatesOf(agents: readonly AnyAgent[]): Candidate[] {
  const delegates = agents.flatMap((agent) => agent.agents ?? []).map(({ name }) => name);
  return agents
    .filter(({ name }) => name !== PERSON && !delegates.includes(name))
    .map(({ name, input }) => ({ name, input: jsonSchemaOf(input) ?? {} }));
}

const INSTRUCTION_MAXIMUM_LENGTH = 2000;

/**
 * Returns the plan of a task without a planner: the team's only agent gets the goal. Throws PlanMissing if
 * there are several agents, or if the agent needs more than one text.
 */
export function planWithoutPlanner(goal: string, agents: readonly Candidate[]): Plan {
  const [only, ...others] = agents;
  if (only === undefined || others.length > 0) {
    const names = agents.map(({ name }) => name).join(', ') || 'none';
    throw new CadreError('PlanMissing', `There is no plan and no planner for this goal (agents: ${names})`);
  }
  const input = inputFor(goal, only);
  const instruction = firstCharacters(goal, INSTRUCTION_MAXIMUM_LENGTH);
  return { steps: [{ id: only.name, agent: only.name, instruction, ...input }] };
}

/**
 * Returns the goal in the form that the agent expects. An agent without an input in the plan gets
 * `{ goal, instruction, needs }`.
 */
function inputFor(goal: string, { name, input: schema = {} }: Candidate): { input?: unknown } {
  if (schema['type'] === 'string') return { input: goal };
  const required = Array.isArray(schema['required']) ? schema['required'].map(String) : [];
  if (required.every((field) => DEFAULT_FIELDS.includes(field))) return {};
  const [field = '', ...more] = required;
  const properties = isRecord(schema['properties']) ? schema['properties'] : {};
  const property = properties[field];
  if (more.length === 0 && isRecord(property) && property['type'] === 'string')
    return { input: { [field]: goal } };
  throw new CadreError(
    'PlanMissing',
    `The agent "${name}" needs more input than a goal: ${required.join(', ')}`,
  );
}

const DEFAULT_FIELDS: readonly string[] = ['goal', 'instruction', 'needs'];
