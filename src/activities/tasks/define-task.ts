import type { StandardSchemaV1 } from '@standard-schema/spec';
import { CadreError } from '../../core/errors/failures';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { validName } from '../../core/naming/names';
import type { Plan } from '../../core/task/plan';
import type { DeclaredSchedule, Schedule } from '../../core/time/schedule';
import { declareSchedule } from './declare-schedule';
import { without } from '../definition/agent-fields';
import { validate } from '../schemas/validate';
import { type PlannedStep, collectPlan } from './step';
import type { RunContext } from '../run/run-context';

interface CommonDefinition<Schema extends StandardSchemaV1, Name extends string> {
  /** Name of the task, for `cadre run NAME`. Must match `[a-z][a-z0-9-]{0,62}`. */
  readonly name: Name;
  /** Purpose of the task in one sentence. */
  readonly description: string;
  /**
   * Schema of the input: any Standard Schema (https://standardschema.dev), such as zod, valibot or arktype.
   */
  readonly input: Schema;
  /** Starts the task at fixed times, after `cadre schedules apply`. Default: none. */
  readonly schedule?: Schedule<NoInfer<StandardSchemaV1.InferInput<Schema>>>;
}

interface SharingOption {
  /**
   * Lets each agent see the changes to knowledge that happened before it in the task. All attempts of a step then
   * read the same values. With false, a step sees only the changes of tasks that have ended. Default true.
   */
  readonly sharesKnowledge?: boolean;
}

interface QueueOption<Schema extends StandardSchemaV1> {
  /**
   * Returns a key for the input. Tasks with the same key and tenant run one at a time, in the order of their
   * starts, even if they have different names. Default: tasks do not wait for each other.
   *
   * @example
   * queue: ({ customer }) => customer
   */
  readonly queue?: (input: StandardSchemaV1.InferOutput<Schema>) => string;
}

/** Task that is an async function. */
export interface RunTaskDefinition<Schema extends StandardSchemaV1, Result, Name extends string>
  extends CommonDefinition<Schema, Name>,
    QueueOption<Schema>,
    SharingOption {
  /**
   * Calls agents and returns the task's result, which must be JSON. It may await only what `context` gives. It runs
   * again from its start after a restart, so it must have no effects, and must not read a clock, a file or the network.
   */
  run(input: StandardSchemaV1.InferOutput<Schema>, context: RunContext): Result;
}

/** Task whose steps depend only on its input. */
export interface PlannedTaskDefinition<
  Schema extends StandardSchemaV1,
  Returned extends PlannedStep,
  Name extends string,
> extends CommonDefinition<Schema, Name>,
    QueueOption<Schema>,
    SharingOption {
  /**
   * Adds the steps with `step`, and returns the step whose output is the task's result. It runs on the
   * leader, and again if the leader is lost. The same input must give the same plan, so do not read a clock,
   * a file or the network.
   */
  plan(input: StandardSchemaV1.InferOutput<Schema>): Returned;
}

/** Task that is a workflow, for code that needs Temporal's own APIs. */
export interface WorkflowTaskDefinition<Schema extends StandardSchemaV1, Result, Name extends string>
  extends CommonDefinition<Schema, Name> {
  /** Function that the module `workflows` of the configuration exports under its own name. */
  workflow(input: StandardSchemaV1.InferOutput<Schema>): Promise<Result>;
}

/** The context that a caller of `Task.run` must pass. Tests that were written before `map` pass one without it. */
type GivenRunContext = Omit<RunContext, 'map'> & Partial<Pick<RunContext, 'map'>>;

/** Task of the configuration. */
export interface Task<Input = unknown, Result = unknown, Name extends string = string> {
  readonly name: Name;
  readonly description: string;
  readonly input: StandardSchemaV1;
  readonly schedule?: DeclaredSchedule;
  readonly sharesKnowledge?: true;
  /** Returns the key of the task's queue for a checked input. */
  readonly queue?: (input: unknown) => string;
  /** The task's function. A task has either this, `plan` or `workflow`. */
  readonly run?: (input: unknown, context: GivenRunContext) => unknown;
  /** Makes the plan for a checked input. */
  readonly plan?: (input: unknown) => Plan;
  /** Source code of `run` or `plan`, to detect workers with an older version of it. */
  readonly planCode?: string;
  /** Type of the workflow. */
  readonly workflow?: string;
  /** Never present at run time. It carries the types. */
  readonly types?: { readonly input: Input; readonly result: Result };
}

const TASK_FIELDS = {
  name: true,
  description: true,
  input: true,
  schedule: true,
  queue: true,
  sharesKnowledge: true,
  run: true,
  plan: true,
  workflow: true,
} as const;

/** Output of a step. If branches of a plan return different steps, the union of their outputs. */
type ResultOf<Returned extends PlannedStep> = Returned extends PlannedStep<infer Result> ? Result : never;

/**
 * Defines a task that is an async function. Throws CadreError NameInvalid or ConfigInvalid.
 *
 * @example
 * const trip = defineTask({
 *   name: 'trip',
 *   description: 'Books a flight and a room',
 *   input: z.object({ city: z.string() }),
 *   run: (input, { call }) => Promise.all([call(flight, input), call(hotel, input)]),
 * });
 */
export function defineTask<Schema extends StandardSchemaV1, Result, const Name extends string>(
  definition: RunTaskDefinition<Schema, Result, Name>,
): Task<StandardSchemaV1.InferInput<Schema>, Awaited<Result>, Name>;
/** Defines a task that is a workflow. Throws CadreError NameInvalid or ConfigInvalid. */
export function defineTask<Schema extends StandardSchemaV1, Result, const Name extends string>(
  definition: WorkflowTaskDefinition<Schema, Result, Name>,
): Task<StandardSchemaV1.InferInput<Schema>, Result, Name>;
/** Defines a task with a plan. Throws CadreError NameInvalid or ConfigInvalid. */
export function defineTask<
  Schema extends StandardSchemaV1,
  Returned extends PlannedStep,
  const Name extends string,
>(
  definition: PlannedTaskDefinition<Schema, Returned, Name>,
): Task<StandardSchemaV1.InferInput<Schema>, ResultOf<Returned>, Name>;
// TypeScript explains only why the last overload does not match, so this one covers both `run` and `plan`.
export function defineTask<Schema extends StandardSchemaV1>(
  definition:
    | (RunTaskDefinition<Schema, unknown, string> & { plan?: never })
    | (PlannedTaskDefinition<Schema, PlannedStep, string> & { run?: never }),
): Task<StandardSchemaV1.InferInput<Schema>>;
export function defineTask(
  definition: CommonDefinition<StandardSchemaV1, string> &
    QueueOption<StandardSchemaV1> &
    SharingOption & {
      readonly run?: (input: unknown, context: RunContext) => unknown;
      readonly plan?: (input: unknown) => unknown;
      readonly workflow?: (input: unknown) => unknown;
    },
): Task {
  const {
    name,
    description,
    input,
    schedule,
    queue,
    run,
    plan,
    workflow,
    sharesKnowledge = workflow === undefined,
  } = definition;
  validName('task', name);
  // A definition may be a copy of another task.
  const fields = without(definition, ['planCode']);
  refuseUnknownOptions(`the task "${name}"`, fields, TASK_FIELDS);
  const invalid = (expected: string): CadreError =>
    new CadreError('ConfigInvalid', `Expected ${expected} in the task "${name}"`);
  if (typeof input?.['~standard']?.validate !== 'function') throw invalid('`input` to be a Standard Schema');
  if (typeof sharesKnowledge !== 'boolean') throw invalid('`sharesKnowledge` to be true or false');
  if (sharesKnowledge && workflow !== undefined)
    throw invalid('`run` or `plan` with `sharesKnowledge`, not `workflow`,');
  if (queue !== undefined && typeof queue !== 'function')
    throw invalid('`queue` to be a function that returns a key');
  if (queue !== undefined && workflow !== undefined)
    throw invalid('`run` or `plan` with `queue`, not `workflow`,');
  const sharing = sharesKnowledge ? { sharesKnowledge } : {};
  const common = {
    name,
    description,
    input,
    ...(queue && { queue }),
    ...sharing,
    ...(schedule === undefined ? {} : { schedule: declareSchedule(name, input, schedule) }),
  };
  const isSingle = [run, plan, workflow].filter((one) => one !== undefined).length === 1;
  if (isSingle && typeof run === 'function')
    return { ...common, run: run as NonNullable<Task['run']>, planCode: run.toString() };
  if (isSingle && typeof plan === 'function') {
    const planOfInput = (given: unknown): Plan => ({
      ...collectPlan(() => plan(given) as PlannedStep),
      ...sharing,
    });
    return { ...common, plan: planOfInput, planCode: plan.toString() };
  }
  if (isSingle && typeof workflow === 'function') return { ...common, workflow: workflow.name };
  throw invalid('one function, `run`, `plan` or `workflow`,');
}

/** Parses `input` with the task's schema. Throws InputInvalid. */
export function checkedTaskInput({ name, input: schema }: Task, input: unknown): Promise<unknown> {
  return validate(schema, input, 'InputInvalid', `The input of the task "${name}"`);
}

/**
 * Checks `input` and returns the plan of `task` for it. Throws InputInvalid for an invalid input, and
 * PlanInvalid if `plan` throws.
 */
export async function planOf(task: Task, input: unknown): Promise<Plan> {
  const { name, plan } = task;
  if (plan === undefined)
    throw new CadreError('InputInvalid', `The task "${name}" is a workflow: it has no plan`);
  const checked = await checkedTaskInput(task, input);
  try {
    return plan(checked);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CadreError('PlanInvalid', `The task "${name}" has no plan for this input: ${reason}`, {
      cause,
    });
  }
}
