/** The agents that a model can call or hand over to, and their checks. */
import { ANYTHING, invalid } from '../../activities/definition/agent-fields';
import type { AnyAgent } from '../../activities/define-agent';
import type { AgentCallOptions } from '../../activities/delegation/call';
import { refuseUnknown } from '../../activities/definition/policy-fields';
import { isRecord, valueAt } from '../../core/values/json';
import type { Task } from '../../activities/tasks/define-task';
import { isTask } from '../../activities/tasks/tasks-by-name';
import { stepPolicyProblems } from '../../core/attempt/policy';
import { approvalProblems } from '../../core/task/approval';
import { findHandoff } from '../../activities/team/check-names';
import { isModelAgent } from '../../activities/definition/model-agent-mark';
import { makeToolName } from './tool-texts';

/** An agent or a task that a model can call, with options for these calls. A task takes no `approval` or `policy`. */
export interface Delegate extends Pick<AgentCallOptions, 'approval' | 'policy' | 'trusted'> {
  readonly agent: AnyAgent | Task;
  /** `fail` (default): a failure of the agent fails the caller. `return`: the model gets the error and continues. */
  readonly onFailure?: 'fail' | 'return';
  /**
   * True if equal calls are wanted, such as several samples for one request. Default false: after a call that may have
   * written, an equal one gets its result or asks a person.
   */
  readonly repeatable?: boolean;
  /**
   * Lets a model agent continue its earlier calls by this caller, in the caller's step and in the later turns of a
   * thread. Its calls then run one at a time. Excludes `background`. Default false: each call starts empty.
   */
  readonly remembers?: boolean;
  /**
   * Shows the calls of this delegate, and of the agents below it, on a chat's page. Each call is a `data-activity` part
   * with `{ step, agent, tool, state }`, and without inputs, outputs or text. Excludes `background`. Default false.
   */
  readonly showActivity?: boolean;
  /**
   * Runs each call as a job of the thread: the call returns the job's id at once, and a notice reports its end. Outside
   * a thread, the call fails with CallInvalid. Excludes `onFailure`. Default false.
   */
  readonly background?: boolean;
  /**
   * Lets the model call this task or agent in code, or start this job, without a question after it has read untrusted
   * text. If all jobs of the agent have it, the model may also cancel them. The write tools of a model agent need their
   * own setting. Default false.
   */
  readonly allowWritesAfterUntrusted?: boolean;
}

/** Delegates by the names of their tools. */
export type Delegates = ReadonlyMap<string, ListedDelegate>;

interface ListedDelegate extends Delegate {
  readonly isHandoff: boolean;
  /** Present for a handoff by name. Its `agent` is a stand-in until {@link resolveHandoffs} has found it in the team. */
  readonly isNamed?: true;
}

export const LIST_JOBS = 'list_jobs';
export const CANCEL_JOB = 'cancel_job';

const FIELDS = [
  'agent',
  'onFailure',
  'repeatable',
  'remembers',
  'showActivity',
  'approval',
  'policy',
  'trusted',
  'background',
  'allowWritesAfterUntrusted',
] satisfies (keyof Delegate)[];
const TASK_FIELDS = FIELDS.filter((field) => field !== 'approval' && field !== 'policy');

/** Throws ConfigInvalid or PolicyInvalid. `tools`: the names of the agent's other tools. */
export function readDelegates(
  name: string,
  lists: {
    readonly agents?: readonly (AnyAgent | Task | Delegate)[];
    readonly handoffs?: readonly (AnyAgent | string)[];
  },
  tools: readonly string[],
): Delegates {
  const delegates = new Map<string, ListedDelegate>();
  for (const field of ['agents', 'handoffs'] as const) {
    const list: unknown = lists[field] ?? [];
    if (!Array.isArray(list)) throw invalid(name, field, 'a list of agents', typeof list);
    const isHandoff = field === 'handoffs';
    for (const [index, given] of list.entries()) {
      const entry: unknown = isHandoff || isAgent(given) || isTask(given) ? { agent: given } : given;
      const isNamed = isHandoff && typeof given === 'string';
      const delegate = isNamed
        ? readNamedHandoff(name, `${field}[${index}]`, given)
        : readDelegate(name, `${field}[${index}]`, entry);
      if (isHandoff && isTask(given))
        throw invalid(name, `${field}[${index}]`, 'an agent: put a task into `agents`', given.name);
      const tool = makeToolName(delegate.agent.name, isHandoff);
      if (delegates.has(tool) || tools.includes(tool))
        throw invalid(name, `${field}[${index}]`, 'an agent whose name no other tool has', tool);
      delegates.set(tool, { ...delegate, isHandoff });
    }
  }
  const taken = [LIST_JOBS, CANCEL_JOB].find((tool) => tools.includes(tool));
  if (taken !== undefined && [...delegates.values()].some(({ background }) => background))
    throw invalid(name, 'tools', 'without the names of the tools that `background` adds', taken);
  return delegates;
}

/** Returns the tools of the delegates that are no handoffs, and the tools that come with background jobs. */
export function listDelegateTools(delegates: Delegates): string[] {
  const names = [...delegates].flatMap(([tool, { isHandoff }]) => (isHandoff ? [] : [tool]));
  const hasJobs = [...delegates.values()].some(({ background }) => background);
  return hasJobs ? [...names, LIST_JOBS, CANCEL_JOB] : names;
}

/** Returns the names of the agents that need an approval. */
export function listGatedDelegates(delegates: Delegates): string[] {
  return [...delegates.values()].filter(({ approval }) => approval).map(({ agent }) => agent.name);
}

function readNamedHandoff(name: string, field: string, given: string): Omit<ListedDelegate, 'isHandoff'> {
  if (given === name) throw invalid(name, field, 'the name of another agent', given);
  const standIn: Pick<AnyAgent, 'name' | 'description' | 'input'> = {
    name: given,
    description: given,
    input: ANYTHING,
  };
  return { agent: standIn as AnyAgent, isNamed: true };
}

/** Returns the delegates of the agent `owner`, with the members of `team` for its handoffs by name. Throws ConfigInvalid. */
export function resolveHandoffs(
  owner: string,
  delegates: Delegates,
  team: ReadonlyMap<string, AnyAgent>,
): Delegates {
  const resolved = new Map(delegates);
  for (const [tool, { agent, isNamed }] of delegates)
    if (isNamed) resolved.set(tool, { agent: findHandoff(owner, agent.name, team), isHandoff: true });
  return resolved;
}

function readDelegate(name: string, field: string, given: unknown): Delegate {
  if (!isRecord(given) || !(isAgent(given['agent']) || isTask(given['agent'])))
    throw invalid(
      name,
      field,
      'an agent, such as a result of `modelAgent`, or a task',
      isRecord(given) ? given['agent'] : given,
    );
  const { agent } = given;
  if (isTask(agent) && agent.run === undefined)
    throw invalid(name, field, 'a task with a function `run`', agent.name);
  refuseUnknown(name, field, given, isTask(agent) ? TASK_FIELDS : FIELDS);
  const { onFailure = 'fail', background = false, allowWritesAfterUntrusted: isExempt } = given;
  if (typeof background !== 'boolean')
    throw invalid(name, `${field}.background`, 'true or false', background);
  if (isExempt !== undefined && typeof isExempt !== 'boolean')
    throw invalid(name, `${field}.allowWritesAfterUntrusted`, 'true or false', isExempt);
  if (isExempt !== undefined && !background && isModelAgent(agent)) {
    const expected = 'left out for a model agent without `background`: set it on the tools that write';
    throw invalid(name, `${field}.allowWritesAfterUntrusted`, expected, isExempt);
  }
  const { repeatable = false } = given;
  if (typeof repeatable !== 'boolean')
    throw invalid(name, `${field}.repeatable`, 'true or false', repeatable);
  if (background) checkJob(name, field, given);
  checkRemembers(name, `${field}.remembers`, agent, given);
  checkShowActivity(name, `${field}.showActivity`, given);
  if (onFailure !== 'fail' && onFailure !== 'return')
    throw invalid(name, `${field}.onFailure`, "'fail' or 'return'", onFailure);
  return given as unknown as Delegate;
}

function checkRemembers(
  name: string,
  field: string,
  agent: AnyAgent | Task,
  { remembers = false, background }: Record<string, unknown>,
): void {
  if (typeof remembers !== 'boolean') throw invalid(name, field, 'true or false', remembers);
  if (remembers && !isModelAgent(agent))
    throw invalid(name, field, 'left out, because only a model agent has a conversation', remembers);
  if (remembers && background)
    throw invalid(name, field, 'left out with `background`, because each job is a separate task', remembers);
}

function checkShowActivity(
  name: string,
  field: string,
  { showActivity = false, background }: Record<string, unknown>,
): void {
  if (typeof showActivity !== 'boolean') throw invalid(name, field, 'true or false', showActivity);
  if (showActivity && background)
    throw invalid(
      name,
      field,
      'left out with `background`, because a job is not part of an answer',
      showActivity,
    );
}

/** The error of a job's start goes to the model, so the developer would miss an invalid option there. */
function checkJob(name: string, field: string, given: Record<string, unknown>): void {
  const { onFailure } = given;
  if (onFailure !== undefined)
    throw invalid(
      name,
      `${field}.onFailure`,
      'left out, because a notice reports the failure of a job',
      onFailure,
    );
  for (const [option, findProblems] of Object.entries({
    approval: approvalProblems,
    policy: stepPolicyProblems,
  })) {
    const [problem] = given[option] === undefined ? [] : findProblems(given[option]);
    if (problem === undefined) continue;
    const [path, expected] = problem;
    throw invalid(name, [field, option, ...path].join('.'), expected, valueAt(given[option], path));
  }
}

export function isAgent(value: unknown): value is AnyAgent {
  return isRecord(value) && 'resolvedPolicy' in value;
}
