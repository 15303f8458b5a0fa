import type { StandardSchemaV1 } from '@standard-schema/spec';
import { CadreError } from '../../core/errors/failures';
import { isRecord, shownJson } from '../../core/values/json';
import type { Approval } from '../../core/task/approval';
import type { AgentStep, CompensatingAgent, Plan, Step } from '../../core/task/plan';
import type { Vote, VoteOutcome } from '../../core/task/vote';
import { type OutputReference, type WithReferences, outputOf, writeReferences } from './output';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';

/** The parts of an agent that give a step its types. */
export interface AgentLike {
  readonly name: string;
  readonly input: StandardSchemaV1;
  readonly output: StandardSchemaV1;
  act(input: never, context: never): unknown;
}

/** Input of an agent, before its schema fills in defaults. */
export type InputOf<Agent extends AgentLike> =
  unknown extends StandardSchemaV1.InferInput<Agent['input']>
    ? Parameters<Agent['act']>[0]
    : StandardSchemaV1.InferInput<Agent['input']>;

export type OutputOf<Agent extends AgentLike> = StandardSchemaV1.InferOutput<Agent['output']>;

/** Step of the plan that is being made. */
export interface PlannedStep<Output = unknown> {
  readonly id: string;
  /** Reference to the future output of the step. Pass it, or fields of it, to other steps. */
  readonly output: OutputReference<Output>;
}

interface CommonOptions {
  /** Unique in the plan. Default: the agent's name; `writer-2` for its second step. */
  readonly id?: string;
  /** Instruction in words, shown with the step. Default: none. */
  readonly instruction?: string;
  /** Steps that must complete first, in addition to those whose outputs are in the input. */
  readonly needs?: readonly PlannedStep[];
}

/** Options of a step with one agent. */
export interface StepOptions<Output = unknown> extends CommonOptions, Pick<AgentStep, 'kind' | 'policy'> {
  /** Asks a person for approval before the step starts. */
  readonly approval?: true | Approval;
  /**
   * Agent that undoes the step. Its input can refer to this step's output. Default: the step's own agent, if
   * it has `compensate`. `false`: the step is never undone.
   */
  readonly compensate?: false | Undoing<Output>;
}

interface Undoing<Output = unknown> {
  readonly agent: AgentLike;
  readonly input?: (output: OutputReference<Output>) => unknown;
}

/** Options of a step that several agents vote on. */
export type VoteOptions = CommonOptions & Omit<Vote, 'agents'>;

export type AgentOf<Who> = Who extends AgentLike
  ? Who
  : Who extends readonly (infer Agent extends AgentLike)[]
    ? Agent
    : never;
type OptionsOf<Who> = Who extends AgentLike ? StepOptions<OutputOf<Who>> : VoteOptions;
export type StepOutputOf<Who> = Who extends AgentLike ? OutputOf<Who> : VoteOutcome;

/** Steps of the plan that is being made. Undefined at other times. */
let steps: Step[] | undefined;

/**
 * Adds a step to the plan, in which an agent gets `input`. References to outputs of other steps can replace
 * any value in it. A list of agents votes on the input. Call this only in the function `plan` of a task.
 */
export function step<const Who extends AgentLike | readonly AgentLike[]>(
  who: Who,
  input: WithReferences<InputOf<AgentOf<Who>>>,
  options?: OptionsOf<Who>,
): PlannedStep<StepOutputOf<Who>>;
export function step(
  who: AgentLike | readonly AgentLike[],
  input: unknown,
  options: StepOptions | VoteOptions = {},
): PlannedStep {
  if (steps === undefined) {
    throw new CadreError('PlanInvalid', '`step` was called outside of the function `plan` of a task');
  }
  checkAgents(who, 'step');
  const { id = freeId('name' in who ? who.name : 'vote', steps), ...rest } = options;
  steps.push(makeStep(id, who, input, rest));
  return { id, output: outputOf(id, [], 'name' in who ? who.output : undefined) };
}

/** Returns a step as plans contain it. */
export function makeStep(
  id: string,
  who: AgentLike | readonly AgentLike[],
  input: unknown,
  { instruction = '', needs, ...rest }: StepOptions | VoteOptions,
): Step {
  const common = {
    id,
    instruction,
    ...(input === undefined ? {} : { input: writeReferences(input) }),
    ...(needs === undefined ? {} : { needs: needs.map((need) => need.id) }),
  };
  return 'name' in who
    ? { ...common, agent: who.name, ...agentOptions(id, rest as StepOptions) }
    : { ...common, vote: { ...rest, agents: who.map(({ name }) => name) } };
}

/** Callers without type checking often pass the name of an agent. */
export function checkAgents(who: unknown, of: 'step' | 'call'): void {
  const isAgent = (one: unknown): boolean => isRecord(one) && typeof one['name'] === 'string';
  if (isAgent(who) || (Array.isArray(who) && who.length > 0 && who.every(isAgent))) return;
  throw new CadreError(
    of === 'step' ? 'PlanInvalid' : 'CallInvalid',
    `Expected the first argument of \`${of}\` to be an agent, such as a result of \`defineAgent\`, or a list of agents, got ${shownJson(who)}`,
  );
}

function agentOptions(
  id: string,
  { approval, compensate, ...rest }: Omit<StepOptions, keyof CommonOptions>,
): Partial<AgentStep> {
  return {
    ...rest,
    ...(approval === undefined ? {} : { approval: approval === true ? {} : approval }),
    ...(compensate === undefined ? {} : { compensate: compensate && undoing(id, compensate) }),
  };
}

function undoing(id: string, compensate: Undoing): CompensatingAgent {
  refuseUnknownOptions('`compensate` in a plan', compensate, { agent: true, input: true });
  const { agent, input } = compensate;
  return {
    agent: agent.name,
    ...(input === undefined ? {} : { input: writeReferences(input(outputOf(id))) }),
  };
}

/**
 * Returns `name` if no step has this id. Otherwise returns the first free one of `name-2`, `name-3` and so
 * on.
 */
function freeId(name: string, taken: readonly Step[]): string {
  const ids = new Set(taken.map(({ id }) => id));
  let id = name;
  for (let number = 2; ids.has(id); number += 1) id = `${name}-${number}`;
  return id;
}

/**
 * Returns a plan with all steps that `make` adds. The task's result is the output of the step that `make`
 * returns.
 */
export function collectPlan(make: () => PlannedStep): Plan {
  const before = steps;
  const collected: Step[] = [];
  let last: unknown;
  steps = collected;
  try {
    last = make();
    const result = collected.find(({ id }) => id === (last as Partial<PlannedStep> | undefined)?.id)?.id;
    if (result !== undefined) return { steps: collected, result };
  } finally {
    steps = before;
  }
  const got = Array.isArray(last) ? 'a list: return a step that takes their outputs' : typeof last;
  throw new CadreError(
    'PlanInvalid',
    `Expected \`plan\` to return a step, whose output is the result of the task, got ${got}`,
  );
}
