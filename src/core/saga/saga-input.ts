import { CadreError, inputInvalid } from '../errors/failures';
import { fieldMessage, isDeeperThan, isRecord } from '../values/json';
import {
  type AgentStep,
  type Plan,
  PLAN_MAXIMUM_DEPTH,
  type PlanProblem,
  planProblems,
  stepNeeds,
} from '../task/plan';
import { type GivenSagaOptions, sagaOptionProblems } from './compensation-stack';
import { INPUT_MAXIMUM_BYTES, type TaskInput, countInputBytes } from '../task/input';
import { readBudget, readParent } from '../budget/budget';
import { readScope } from '../task/task-scope';

/** The input of the workflow `saga`: steps that either all complete or are undone. */
export interface SagaInput extends GivenSagaOptions {
  /** Purpose of the saga, shown as its title. 1 to 2,000 characters. */
  readonly name: string;
  /**
   * The steps in order. A step without `needs` needs the step before it. A step with `needs: []` starts at
   * once. Votes are not allowed, because they need a leader.
   */
  readonly steps: readonly SagaStep[];
}

/** A saga with the limits and the scope of one execution, which are not part of a saga's file. */
export type SagaStart = SagaInput & Pick<TaskInput, 'budget' | 'parent' | 'context' | 'tenant'>;

/** A step of a {@link SagaInput}. Its `instruction` is optional. */
export type SagaStep = Omit<AgentStep, 'instruction'> & { readonly instruction?: string };

/** One problem of a saga's input. */
export type SagaProblem = Omit<PlanProblem, 'code'> & { readonly code: PlanProblem['code'] | 'InputInvalid' };

const FIELDS = ['name', 'steps', 'unwinding', 'timeLimit', 'lock'] satisfies (keyof SagaInput)[];
const NAME_MAXIMUM_LENGTH = 2000;
const PROBLEMS_SHOWN = 5;

/**
 * Returns all problems of `candidate` as a {@link SagaInput}. The list is empty if it is valid. Paths are
 * relative to the input.
 */
export function sagaProblems(candidate: unknown): SagaProblem[] {
  if (!isRecord(candidate)) {
    return [
      { code: 'InputInvalid', message: 'Expected an object such as { "name": "...", "steps": [...] }' },
    ];
  }
  if (isDeeperThan(candidate, PLAN_MAXIMUM_DEPTH)) {
    const message = `Expected at most ${PLAN_MAXIMUM_DEPTH} levels of lists and objects`;
    return [{ code: 'TooLarge', message }];
  }
  const problems: SagaProblem[] = [];
  const add = (path: readonly string[], expected: string): void => {
    problems.push({ code: 'InputInvalid', path, message: fieldMessage(candidate, [path, expected]) });
  };
  for (const field of Object.keys(candidate)) {
    if (!(FIELDS as string[]).includes(field)) add([field], `left out (the fields are ${FIELDS.join(', ')})`);
  }
  const { name, steps } = candidate;
  if (typeof name !== 'string' || name.trim() === '' || name.length > NAME_MAXIMUM_LENGTH) {
    add(['name'], `a text of 1 to ${NAME_MAXIMUM_LENGTH} characters`);
  }
  for (const [path, expected] of sagaOptionProblems(candidate)) add(path, expected);
  for (const [index, step] of Array.isArray(steps) ? steps.entries() : []) {
    if (!isRecord(step) || step['vote'] === undefined) continue;
    const message = `steps[${index}] is a vote, which needs a leader: start it as a task`;
    problems.push({ code: 'InputInvalid', path: ['steps', index, 'vote'], message });
  }
  return problems.length > 0 ? problems : planProblems({ steps: withNeeds(steps) }, undefined);
}

/**
 * Returns `candidate` as a saga's input. Throws InputTooLarge, InputInvalid or PlanInvalid. `details` lists
 * the first 50 problems.
 */
export function parseSagaInput(candidate: unknown): SagaStart {
  const bytes = countInputBytes(candidate);
  if (bytes > INPUT_MAXIMUM_BYTES) {
    throw new CadreError(
      'InputTooLarge',
      `The saga's input is ${bytes} bytes; the limit is ${INPUT_MAXIMUM_BYTES}`,
    );
  }
  if (!isRecord(candidate)) throw inputInvalid('the input', 'an object such as { "name": "..." }', candidate);
  const { budget, parent, context, tenant, ...saga } = candidate;
  readScope({ context, tenant });
  if (budget !== undefined) readBudget(budget);
  if (parent !== undefined) readParent(parent);
  const problems = sagaProblems(saga);
  if (problems.length === 0) return candidate as unknown as SagaStart;
  const type = problems.some(({ code }) => code === 'InputInvalid') ? 'InputInvalid' : 'PlanInvalid';
  const shown = problems.slice(0, PROBLEMS_SHOWN).map(({ message }) => message);
  const more = problems.length - shown.length;
  throw new CadreError(type, shown.join('; ') + (more > 0 ? `; and ${more} more` : ''), {
    details: problems.slice(0, 50),
  });
}

/** Returns the plan of a saga, with explicit needs for each step. */
export function sagaPlan({ steps }: SagaInput): Plan {
  return { steps: withNeeds(steps) as AgentStep[] };
}

/** Adds the implicit needs to the steps. Invalid steps stay unchanged, so that validation rejects them. */
function withNeeds(steps: unknown): unknown {
  if (!Array.isArray(steps)) return steps;
  return steps.map((step: unknown, index) => {
    if (!isRecord(step)) return step;
    const before: unknown = steps[index - 1];
    const follows = step['needs'] === undefined && isRecord(before) && typeof before['id'] === 'string';
    const already = follows && stepNeeds(step as unknown as AgentStep).includes(before['id'] as string);
    return {
      instruction: '',
      ...step,
      ...(follows && !already ? { needs: [before['id']] } : {}),
    };
  });
}
