/** Prepares new calls for history: checks them, stores large inputs, and adds the policies of their agents. */
import { STEPS_MAXIMUM_BYTES, callsTooLarge, isModelCall } from '../../core/delegation/call-limits';
import { CadreError } from '../../core/errors/failures';
import { isDeeperThan, jsonBytes } from '../../core/values/json';
import type { Suspension } from '../../core/task/activity-payloads';
import { type Step, agentsOf, kindProblem, planProblems, hasAgent } from '../../core/task/plan';
import type { ArtifactStore } from '../../storage/artifact-store';
import { store } from '../../storage/stored-values';
import type { AnyAgent } from '../define-agent';
import { policiesOf } from '../saga/pin';
import type { Task } from '../tasks/define-task';
import { functionInput } from '../tasks/function-input';
import { omitUndefined } from '../../core/values/omit-undefined';
import { MAP_WORKFLOW } from '../../core/naming/names';
import { MAP_POLICY } from '../../core/delegation/map';
import { warnOfLimitedVoters } from '../election/role-limits';

export interface CallDependencies {
  readonly agents: ReadonlyMap<string, AnyAgent>;
  /** Absent: no task can be called. */
  readonly tasks?: ReadonlyMap<string, Task> | undefined;
  readonly artifacts: ArtifactStore;
}

const WRITES_AT_ONCE = 32;
const INLINE_DEPTH = 50;

/** Throws CallInvalid, AgentUnknown or TaskFull. `inlineBytes`: the largest inline input for each index of `added`. */
export async function prepareCalls(
  added: readonly Step[],
  dependencies: CallDependencies,
  inlineBytes: (index: number) => number,
): Promise<Pick<Suspension, 'calls' | 'policies' | 'parksAtLimit'>> {
  const { agents, artifacts } = dependencies;
  const ofAgents = added.filter(hasAgent);
  const policies = policiesOf(ofAgents.flatMap(agentsOf), agents);
  for (const { id, map } of added) {
    if (map === undefined) continue;
    const task = dependencies.tasks?.get(map.task);
    if ((task?.run ?? task?.plan) === undefined) throw unlistedTask(id, map.task);
    policies[MAP_WORKFLOW] = MAP_POLICY;
  }
  const names = new Set(agents.keys());
  for (const {
    call: _call,
    input: _input,
    conversation: _conversation,
    workspace: _workspace,
    ...step
  } of ofAgents) {
    const plan = { steps: [step] };
    const problem = planProblems(plan, names)[0] ?? kindProblem(plan, policies);
    if (problem === undefined) continue;
    const message = problem.message.replace(/`?steps\[0\]\.([\w.]+)`?/, `\`$1\` of the call "${step.id}"`);
    throw new CadreError(problem.code === 'UnknownAgent' ? 'AgentUnknown' : 'CallInvalid', message);
  }
  warnOfLimitedVoters(ofAgents, agents);
  const calls: Step[] = [];
  for (let start = 0; start < added.length; start += WRITES_AT_ONCE) {
    const some = added.slice(start, start + WRITES_AT_ONCE).map(async (given, index) => {
      const { input, ...step } = given.run ? await prepareTaskCall(given, dependencies) : given;
      return { ...step, ...(await inputFields(artifacts, input, inlineBytes(start + index))) };
    });
    calls.push(...(await Promise.all(some)));
  }
  // The task leaves out the calls of a model that do not fit.
  const bytes = jsonBytes(calls.filter((step) => !isModelCall(step)));
  if (bytes > STEPS_MAXIMUM_BYTES) throw callsTooLarge(bytes);
  return { calls, policies, ...(calls.length > 0 && { parksAtLimit: true }) };
}

/** Returns the step of a called task with its parsed input. An invalid input fails the step later, so that the caller can catch that. */
async function prepareTaskCall(step: Step, { agents, tasks }: CallDependencies): Promise<Step> {
  const task = tasks?.get(step.agent ?? '');
  if (task?.run === undefined) throw unlistedTask(step.id, step.agent ?? '');
  // A step names only its actor, so the agent's policy and trust would apply to the task.
  if (agents.has(task.name))
    throw new CadreError(
      'CallInvalid',
      `The task "${task.name}" cannot be called, because an agent has the same name: rename one`,
    );
  const { input, parses } = await functionInput(task, step.input).catch(() => ({
    input: step.input,
    parses: true as const,
  }));
  return {
    ...step,
    ...(task.queue && step.call && { call: { ...step.call, queued: true } }),
    input,
    run: omitUndefined({ parses, sharesKnowledge: task.sharesKnowledge }),
  };
}

function unlistedTask(call: string, task: string): CadreError {
  return new CadreError(
    'CallInvalid',
    `The call "${call}" names the task "${task}", which this worker does not have: list it in \`tasks\` of the configuration`,
  );
}

/** Returns the field of a step that has `input`. The key `$output` in it is ordinary data. */
export async function inputFields(
  artifacts: ArtifactStore,
  input: unknown,
  inlineBytes: number,
): Promise<Pick<Step, 'input' | 'storedInput'>> {
  if (input === undefined) return {};
  const stored = await store(artifacts, input, inlineBytes, 'The input');
  const isPlain =
    'value' in stored &&
    !JSON.stringify(stored.value).includes('"$output"') &&
    !isDeeperThan(stored.value, INLINE_DEPTH);
  return isPlain ? { input: stored.value } : { storedInput: stored };
}
