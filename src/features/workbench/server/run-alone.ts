/** Runs one agent as an ordinary task, whose plan has one step. */
import { readBuiltIn } from '../../../activities/definition/built-in-mark';
import type { AnyAgent } from '../../../activities/define-agent';
import { jsonSchemaOf } from '../../../activities/schemas/json-schema';
import { validate } from '../../../activities/schemas/validate';
import type { CadreClient, StartOptions } from '../../../assembly/cadre-client';
import { inputInvalid } from '../../../core/errors/failures';
import { type TaskInput, makeGoal } from '../../../core/task/input';
import { isRecord, valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { isStoredFile } from '../../../core/values/stored-file';
import type { AgentForm, StartRequest } from '../start-api';
import { deriveTaskId, startOnce } from './idempotency';
import { type TeamMembers, findRequiredApproval } from './required-approval';

/** The marks of the agents that users define. An agent of `defineAgent` has none. */
const USER_KINDS = new Set([undefined, 'modelAgent', 'commandAgent']);

export function listAgentForms(team: TeamMembers): AgentForm[] {
  return team.agents.filter(canRunAlone).map((agent) => ({
    name: agent.name,
    description: agent.description,
    input: jsonSchemaOf(agent.input) ?? null,
    ...omitUndefined({
      approvalReason: findRequiredApproval(agent, team)?.reason,
      userField: readUserField(agent),
    }),
  }));
}

/** Starts the task, and returns its id. Throws InputInvalid before anything starts. */
export async function runAlone(
  client: CadreClient,
  team: TeamMembers,
  request: StartRequest,
  options: StartOptions,
): Promise<string> {
  const task = await makeAgentTask(team, request);
  const id = request.idempotencyKey ? deriveTaskId(client, request) : undefined;
  return startOnce(id, () => client.start(task, { ...options, ...omitUndefined({ id }) }));
}

/** Checks the request, and returns the input of its task. */
export async function makeAgentTask(team: TeamMembers, request: StartRequest): Promise<TaskInput> {
  const { input = null, context } = request;
  const agent = team.agents.find(({ name }) => name === request.agent);
  if (agent === undefined || !canRunAlone(agent))
    throw inputInvalid('the agent', 'one of your agents, not a tool step or a built-in agent', request.agent);
  const { name } = agent;
  // The step gets the original input, because the worker parses it again.
  await validate(agent.input, input, 'InputInvalid', `The input of the agent "${name}"`);
  const userField = readUserField(agent);
  if (userField !== undefined && valueAt(context, userField.split('.')) === undefined)
    throw inputInvalid('the context', `an object with \`${userField}\` for the memory of ${name}`, context);
  const approval = findRequiredApproval(agent, team)?.approval;
  const step = { id: name, agent: name, instruction: '', input, ...omitUndefined({ approval }) };
  return {
    goal: makeGoal(name, isRecord(input) && !isStoredFile(input) ? input : { input }),
    generatedGoal: true,
    plan: { steps: [step], result: name, sharesKnowledge: true },
  };
}

function canRunAlone(agent: AnyAgent): boolean {
  return USER_KINDS.has(readBuiltIn(agent)?.kind);
}

function readUserField(agent: AnyAgent): string | undefined {
  const field = valueAt(readBuiltIn(agent)?.options, ['memory', 'per']);
  return typeof field === 'string' ? field : undefined;
}
