import { type Budget, type ParentTask, readBudget, readParent } from '../budget/budget';
import { CadreError, inputInvalid } from '../errors/failures';
import { isStoredFile } from '../values/stored-file';
import { fieldMessage, isRecord, jsonBytes, shownJson, utf8Bytes } from '../values/json';
import { validName } from '../naming/names';
import { oneLine } from '../text/one-line';
import { type Plan, validatePlan } from './plan';
import { type GivenSagaOptions, sagaOptionProblems } from '../saga/compensation-stack';
import { omitUndefined } from '../values/omit-undefined';
import { type TaskScope, readScope } from './task-scope';
import { isStoredFolder, nameFolder } from '../values/stored-folder';

/** The input that starts a task. Only `goal` is required. */
export interface TaskInput extends GivenSagaOptions, TaskScope {
  /** The question or the job for the team. 1 byte to 8 KiB. Pass documents by path. */
  readonly goal: string;
  /** Marks the goal as a title that no model may see. Set for a task that is started by its name. */
  readonly generatedGoal?: true;
  /**
   * Folder of documents to work on: an absolute path, or a path relative to the worker's working directory.
   */
  readonly docs?: string;
  /** Encoding of the documents in `docs` that are not UTF-8, such as `windows-1252`. Default: they are skipped. */
  readonly encoding?: string;
  /** A plan to run unchanged. Default: the task `task` or the `planner` agent makes the plan. */
  readonly plan?: Plan;
  /** Name of a task in the configuration. The task makes the plan from `input`. */
  readonly task?: string;
  /** The input of the task `task`. */
  readonly input?: unknown;
  /** Budget of the task and its children. Default: no limit. */
  readonly budget?: Budget;
  /** The task that starts this one: an agent's `context.parent`. This task inherits its budget, context and tenant. */
  readonly parent?: ParentTask;
}

/**
 * Maximum size of a task's input. Temporal rejects payloads over 2 MB, and every replay reads the input
 * again.
 */
export const INPUT_MAXIMUM_BYTES = 1024 * 1024;
const GOAL_MAXIMUM_BYTES = 8 * 1024;
const GOAL_SHOWN_LENGTH = 200;
const FIELDS = [
  'goal',
  'docs',
  'plan',
  'task',
  'input',
  'budget',
  'parent',
  'context',
  'tenant',
  'unwinding',
  'timeLimit',
  'lock',
  'encoding',
  'generatedGoal',
] satisfies (keyof TaskInput)[];

/**
 * Returns `candidate` as a task's input. Throws a CadreError: InputTooLarge, InputInvalid (names the field),
 * GoalEmpty, PlanInvalid, or BudgetReached if the parent may not start more children.
 */
export function parseTaskInput(candidate: unknown): TaskInput {
  const bytes = countInputBytes(candidate);
  if (bytes > INPUT_MAXIMUM_BYTES) {
    throw new CadreError(
      'InputTooLarge',
      `The task's input is ${bytes} bytes; the limit is ${INPUT_MAXIMUM_BYTES}`,
    );
  }
  if (!isRecord(candidate)) throw inputInvalid('the input', 'an object such as { "goal": "..." }', candidate);
  for (const field of Object.keys(candidate)) {
    if (!(FIELDS as string[]).includes(field))
      throw inputInvalid(`\`${field}\``, `left out (the fields are ${FIELDS.join(', ')})`, candidate[field]);
  }
  const { goal, docs, encoding, plan, task, input, budget, parent } = candidate;
  if (typeof goal !== 'string') throw inputInvalid('`goal`', 'a text', goal);
  if (goal.trim() === '') throw new CadreError('GoalEmpty', 'The goal is empty');
  const goalBytes = utf8Bytes(goal);
  if (goalBytes > GOAL_MAXIMUM_BYTES) {
    throw new CadreError(
      'InputTooLarge',
      `The goal is ${goalBytes} bytes; the limit is ${GOAL_MAXIMUM_BYTES}`,
    );
  }
  if (docs !== undefined && (typeof docs !== 'string' || docs === ''))
    throw inputInvalid('`docs`', "a folder's path", docs);
  if (encoding !== undefined && (typeof encoding !== 'string' || docs === undefined))
    throw inputInvalid('`encoding`', 'the name of an encoding, used together with `docs`', encoding);
  if (task !== undefined) validName('task', task);
  if (plan !== undefined && task !== undefined)
    throw inputInvalid('`plan`', 'left out, since `task` makes the plan', plan);
  if (input !== undefined && task === undefined)
    throw inputInvalid('`input`', 'left out, or used together with `task`', input);
  const [problem] = sagaOptionProblems(candidate);
  if (problem !== undefined) throw new CadreError('InputInvalid', fieldMessage(candidate, problem));
  const { unwinding, timeLimit, lock } = candidate as GivenSagaOptions;
  return {
    goal,
    ...readGeneratedGoal(candidate),
    ...omitUndefined({ unwinding, timeLimit, lock, docs, encoding }),
    ...(plan === undefined ? {} : { plan: validatePlan(plan, undefined) }),
    ...(task === undefined ? {} : { task: task as string }),
    ...omitUndefined({ input }),
    ...(budget === undefined ? {} : { budget: readBudget(budget) }),
    ...(parent === undefined ? {} : { parent: readParent(parent) }),
    ...readScope(candidate),
  };
}

function readGeneratedGoal({ generatedGoal }: Record<string, unknown>): Pick<TaskInput, 'generatedGoal'> {
  if (generatedGoal === undefined) return {};
  if (generatedGoal === true) return { generatedGoal };
  throw inputInvalid('`generatedGoal`', 'true or left out', generatedGoal);
}

/** Returns the title of a task that is started by name, such as `article: topic lighthouses`. */
export function makeGoal(task: string, input: unknown): string {
  const fields = isRecord(input) ? Object.entries(input) : [];
  const shown = fields.map(([field, value]) => `${field} ${makeTitle(value)}`);
  return oneLine(shown.length === 0 ? task : `${task}: ${shown.join(', ')}`, GOAL_SHOWN_LENGTH);
}

function makeTitle(value: unknown): string {
  if (Array.isArray(value) && value.some(isStoredFile)) return value.map(makeTitle).join(' ');
  if (isStoredFile(value)) return value.name;
  if (isStoredFolder(value)) return nameFolder(value);
  return typeof value === 'string' ? value : shownJson(value);
}

/** Returns the length of `candidate` as JSON, in bytes. Throws InputInvalid if it is not JSON. */
export function countInputBytes(candidate: unknown): number {
  try {
    return jsonBytes(candidate);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CadreError('InputInvalid', `The input is not JSON: ${reason}`, { cause });
  }
}
