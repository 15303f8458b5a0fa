import type { StandardSchemaV1 } from '@standard-schema/spec';
import { REPLICAS_MAXIMUM } from '../core/crdt/replicas/members';
import { MAX_ENTRIES_EXPECTED, isMaxEntries } from '../core/crdt/replica';
import { CadreError, type FailureInfo } from '../core/errors/failures';
import type { BreakerSettings } from '../core/breaker/settings';
import { type DailyBudget, budgetProblems } from '../core/budget/budget';
import { fieldMessage } from '../core/values/json';
import { MAIN, RESERVED_ACTIVITIES, validName } from '../core/naming/names';
import type { ResolvedPolicy } from '../core/attempt/policy';
import type { StepOutcome } from '../core/saga/compensation-stack';
import type { AgentContext } from './agent-context';
import {
  type AgentPolicy,
  type CompensationPolicy,
  resolveCompensation,
  resolvePolicy,
} from './definition/agent-policy';
import { resolveBreaker } from './breaker/policy';
import { refuseUnknown } from './definition/policy-fields';
import { type AgentThrottle, checkThrottle } from './throttle';
import { type KnownOptions, unknownFields, refuseUnknownOptions } from '../core/errors/ignored-options';
import type { TaskContext } from '../core/task/task-scope';
import { invalid, without } from './definition/agent-fields';
import { omitUndefined } from '../core/values/omit-undefined';
import { warnOfIgnored } from '../util/warn-of-options';
import type { WithBoard } from './board/board';

/** Definition of an agent, for {@link defineAgent}. `Input` and `Output` are inferred from the schemas. */
export interface AgentDefinition<Input, Output, Added = unknown> {
  /** Name of the agent in plans, and of its activity. Must match `[a-z][a-z0-9-]{0,62}`. */
  name: string;
  /** Purpose of the agent in one sentence, for planners. */
  description: string;
  /** Keywords by which planners and the leader can choose the agent. Default: none. */
  skills?: readonly string[];
  /** Pool of workers that run the agent (`cadre worker --pool NAME`). Default: the pool `main`. */
  pool?: string;
  /**
   * Schema of the input: any Standard Schema (https://standardschema.dev), such as zod, valibot or arktype.
   * The input is checked before `act` runs.
   */
  input: StandardSchemaV1<unknown, Input>;
  /** Schema of the output, which must be JSON. The output is checked before it is recorded. */
  output: StandardSchemaV1<unknown, Output>;
  policy?: AgentPolicy;
  /** Agents that `act` calls. They join the team, so the configuration need not list them. */
  agents?: readonly AnyAgent[];
  /**
   * True if the output never contains untrusted text, such as a receipt or a choice from a list. Write tools in
   * later calls of the same caller then need no approval. Default: false for an agent in code. The output of a model
   * agent is trusted if its step has read no untrusted text, unless you set false.
   */
  trusted?: boolean;
  /**
   * `read`: the agent changes nothing, so a model may call it again with the same input, and it needs no approval after
   * untrusted text. Default `write`. A model agent has the effect of its tools and delegates.
   */
  effect?: 'read' | 'write';
  /**
   * The sentence that follows an answer in this agent's threads if the turn has left work unfinished. A function gets
   * the turn's context, so it can translate. Default: "Some of the requested work was not completed."
   */
  unfinishedNote?: string | ((context: TaskContext) => string | undefined);
  /** Daily budget (UTC) of the agent over all tasks. Default: no limit. */
  budget?: DailyBudget;
  /**
   * Limits the agent's attempts on all workers together, such as `{ key: 'crm', atOnce: 3, perSecond: 5 }`. A step
   * that waits for its turn uses no attempt. Default: no limit.
   */
  throttle?: AgentThrottle;
  /** Settings for the knowledge that the agent keeps. */
  memory?: AgentMemory;
  /**
   * Does the work. It can run more than once, for example after a crash or a lost connection, so pass
   * `context.idempotencyKey` to external services. Errors are retried by the policy. Throw
   * `ApplicationFailure.nonRetryable(...)` if a retry cannot help.
   */
  act(input: Input, context: AgentContext & Added): Promise<Output> | Output;
  /**
   * Undoes the work of `act` when the task fails or is cancelled. It can run more than once. It must succeed
   * if there is nothing to undo, because an interrupted action may not have happened. Its
   * `context.idempotencyKey` differs from that of `act`.
   */
  compensate?(undo: Undo<Input, Output>, context: AgentContext): Promise<void> | void;
  /** Policy for `compensate`. Default: the time limits of `policy`, and 10 attempts. */
  compensation?: CompensationPolicy;
  /**
   * Values that change the behaviour of `act`, such as instructions for a model. A running worker with other
   * values counts as out of date.
   */
  settings?: readonly (string | number | undefined)[];
  /**
   * True if an attempt continues from the recorded progress of earlier ones: checkpoints, effects or calls of
   * models. `cadre deploy` warns about other agents that may run for longer than a function can. `modelAgent`
   * sets it.
   */
  resumable?: boolean;
}

/** Settings for an agent's knowledge and decisions. All fields are optional. */
export interface AgentMemory {
  /**
   * Number of workflows that store the agent's knowledge. Tasks are distributed over them, and they exchange
   * updates. One workflow handles about two tasks per second. Default 1; 1 to 100.
   */
  replicas?: number;
  /**
   * Maximum number of entries in each set, map and log that the agent adds to. The oldest are removed first. 1 to
   * 1,000,000. Default: no entry is removed, and a change that does not fit fails with KnowledgeFull.
   */
  maxEntries?: number;
}

/** Argument of {@link AgentDefinition.compensate}. */
export interface Undo<Input, Output> {
  /** Input of `act`. */
  readonly input: Input;
  /** Outcome of `act`. `unknown`: it failed, timed out or was interrupted, and may have had its effect. */
  readonly outcome: StepOutcome;
  /** Output of `act`. Present if the outcome is `completed`, and null if a person has skipped the step. */
  readonly output?: Output;
  /** Reason why the action is undone. Its type is `UndoRequested` after `cadre undo`. */
  readonly reason: FailureInfo;
  /**
   * Idempotency key of `act`. If the outcome is unknown, use it to ask the external service whether the
   * effect happened.
   */
  readonly action: string;
}

/** Agent with a checked definition. */
export interface Agent<Input = unknown, Output = unknown> extends AgentDefinition<Input, Output> {
  readonly skills: readonly string[];
  readonly resolvedPolicy: ResolvedPolicy;
  /** From {@link AgentMemory}. */
  readonly replicas: number;
  /** Present if the agent has a circuit breaker. */
  readonly breakerSettings?: BreakerSettings;
}

/** Agent with any input and output, for lists of agents. */
// oxlint-disable-next-line typescript/no-explicit-any -- `act` is contravariant in its input: a list of agents of different inputs has no narrower type.
export type AnyAgent = Agent<any, any>;

/** Types of an agent's schemas that cannot be inferred from `act`. */
export interface AgentSchemas<Name extends string, Input, Given, Put> {
  readonly name: Name;
  /** `Given`: the input before the schema fills in defaults. */
  readonly input: StandardSchemaV1<Given, Input>;
  /** `Put`: the output, including optional fields that `act` does not return. */
  readonly output: StandardSchemaV1<unknown, Put>;
}

/**
 * Defines an agent. Checks the definition and fills in defaults.
 *
 * Throws NameInvalid for an invalid name or pool, PolicyInvalid for a value that is out of range, and
 * ConfigInvalid for any other invalid field. The message names the field, the expected value and the value
 * that it got.
 *
 * @example
 * const hotel = defineAgent({
 *   name: 'hotel',
 *   description: 'Books a room',
 *   input: z.object({ city: z.string() }),
 *   output: z.string(),
 *   act: ({ city }, { idempotencyKey }) => rooms.book(city, idempotencyKey),
 *   compensate: ({ action }) => rooms.cancel(action),
 * });
 */
export function defineAgent<
  Input,
  Output,
  const Name extends string = string,
  Given = unknown,
  Put extends Output = Output,
>(
  definition: AgentDefinition<Input, Output, WithBoard> & AgentSchemas<Name, Input, Given, Put>,
): Agent<Input, Output> & AgentSchemas<Name, Input, Given, Put> {
  checkDefinition(definition);
  warnOfFields(definition);
  const { name, policy, pool, compensation } = definition;
  const guarded = resolveBreaker(name, policy);
  return {
    ...definition,
    skills: definition.skills ?? [],
    ...resolveMemory(definition),
    resolvedPolicy: {
      ...resolvePolicy(name, policy),
      ...omitUndefined({
        pool,
        trusted: definition.trusted === true ? (true as const) : undefined,
        breaker: guarded?.breaker,
        compensation: definition.compensate && resolveCompensation(name, policy, compensation),
      }),
    },
    ...omitUndefined({ breakerSettings: guarded?.settings }),
  };
}

function checkDefinition<Input, Output>(definition: AgentDefinition<Input, Output>): void {
  const { name, pool, budget, compensation } = definition;
  validName('agent', name);
  if (RESERVED_ACTIVITIES.includes(name)) {
    throw new CadreError(
      'NameInvalid',
      `The agent name "${name}" is reserved, as are all of ${RESERVED_ACTIVITIES.join(', ')}`,
    );
  }
  if (pool !== undefined) validName('pool', pool);
  if (pool === MAIN) {
    throw new CadreError('NameInvalid', `The pool "${MAIN}" is the default: omit \`pool\``);
  }
  for (const field of ['input', 'output'] as const) {
    if (typeof definition[field]?.['~standard']?.validate !== 'function') {
      throw new CadreError(
        'ConfigInvalid',
        `Expected \`${field}\` of agent "${name}" to be a Standard Schema`,
      );
    }
  }
  if (typeof definition.act !== 'function') {
    throw new CadreError('ConfigInvalid', `Expected \`act\` of agent "${name}" to be a function`);
  }
  const { effect = 'write', unfinishedNote: note } = definition;
  if (note !== undefined && typeof note !== 'function' && (typeof note !== 'string' || note.trim() === ''))
    throw invalid(name, 'unfinishedNote', 'a non-empty string, or a function of the context', note);
  if (effect !== 'read' && effect !== 'write') throw invalid(name, 'effect', "'read' or 'write'", effect);
  if (effect === 'read' && definition.compensate !== undefined)
    throw invalid(name, 'effect', "'write' or left out, because the agent has `compensate`", effect);
  checkBudget(`agent "${name}"`, budget);
  checkThrottle(name, definition.throttle, definition.policy?.local === true);
  if (definition.compensate !== undefined && typeof definition.compensate !== 'function') {
    throw new CadreError('ConfigInvalid', `Expected \`compensate\` of agent "${name}" to be a function`);
  }
  if (definition.compensate === undefined && compensation !== undefined) {
    throw new CadreError(
      'ConfigInvalid',
      `Expected agent "${name}" to have \`compensate\`, because it has \`compensation\``,
    );
  }
}

/** Throws PolicyInvalid if `budget` is not a daily budget. `whose`: its owner, for the message. */
function checkBudget(whose: string, budget: unknown): void {
  const [problem] = budget === undefined ? [] : budgetProblems(budget, true);
  if (problem === undefined) return;
  throw new CadreError(
    'PolicyInvalid',
    `${fieldMessage({ budget }, [['budget', ...problem[0]], problem[1]])} (${whose})`,
  );
}

function resolveMemory({
  name,
  memory = {},
}: Pick<AgentDefinition<never, never>, 'name' | 'memory'>): Pick<Agent, 'replicas'> {
  refuseUnknown(name, 'memory', memory, MEMORY_FIELDS);
  const { replicas = 1, maxEntries } = memory;
  const refuse = (field: string, expected: string, got: unknown): CadreError =>
    new CadreError(
      'PolicyInvalid',
      `Expected \`memory.${field}\` of agent "${name}" to be ${expected}, got ${JSON.stringify(got)}`,
    );
  if (!Number.isInteger(replicas) || replicas < 1 || replicas > REPLICAS_MAXIMUM) {
    throw refuse('replicas', `a whole number from 1 to ${REPLICAS_MAXIMUM}`, replicas);
  }
  if (maxEntries !== undefined && !isMaxEntries(maxEntries))
    throw refuse('maxEntries', MAX_ENTRIES_EXPECTED, maxEntries);
  return { replicas };
}

const MEMORY_FIELDS = ['replicas', 'maxEntries'] satisfies (keyof AgentMemory)[];

const AGENT_FIELDS = {
  name: true,
  description: true,
  skills: true,
  pool: true,
  input: true,
  output: true,
  policy: true,
  agents: true,
  trusted: true,
  effect: true,
  unfinishedNote: true,
  budget: true,
  throttle: true,
  memory: true,
  act: true,
  compensate: true,
  compensation: true,
  settings: true,
  resumable: true,
} satisfies KnownOptions<AgentDefinition<unknown, unknown>>;

/** Returns the definition of an agent, or of a copy of one. */
function definitionOf(
  given: AgentDefinition<unknown, unknown> & Partial<Agent>,
): AgentDefinition<unknown, unknown> {
  if (given.resolvedPolicy === undefined) return given;
  return without(given, ['resolvedPolicy', 'replicas', 'breakerSettings']);
}

/** Returns the fields of the agent's definition that are not options. */
export function unknownAgentFields(agent: AnyAgent): string[] {
  return unknownFields(definitionOf(agent), AGENT_FIELDS);
}

function warnOfFields(given: AgentDefinition<unknown, unknown> & Partial<Agent>): void {
  const owner = `the agent "${given.name}"`;
  if (given.policy?.local === true && given.compensate === undefined) {
    warnOfIgnored(
      owner,
      given,
      ['pool'],
      'with `policy.local`, only pivots and steps that can be undone use a pool',
    );
  }
  refuseUnknownOptions(owner, definitionOf(given), AGENT_FIELDS);
}
