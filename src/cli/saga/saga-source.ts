/** Reads the file of a saga, and checks it against the agents of the configuration. */
import type { InputTypes } from '../../client/saga/ambiguous-numbers';
import { loadSagaFile, problemText, sagaOrThrow } from '../../client/saga/saga-file';
import type { SagaFileProblem, SagaText } from '../../client/saga/saga-text';
import { type Plan, type PlanProblem, kindProblem, planProblems, stepNeeds } from '../../core/task/plan';
import { type SagaInput, sagaPlan } from '../../core/saga/saga-input';
import type { AnyAgent } from '../../activities/define-agent';
import { type JsonSchema, jsonSchemaOf } from '../../activities/schemas/json-schema';
import { isRecord } from '../../core/values/json';
import type { CommonFlags } from '../../cli-kit/options/connection-options';
import type { Output } from '../../cli-kit/output';
import { configOf } from '../../cli-kit/session';
import { omitUndefined } from '../../core/values/omit-undefined';

/**
 * Reads the file of a saga. Also checks it against `agents` if they are known. Throws InputInvalid or
 * PlanInvalid with the first problems.
 */
export async function readSaga(
  file: string,
  agents: readonly AnyAgent[] | undefined,
  output: Output,
): Promise<SagaInput> {
  const text = await loadSagaFile(file, inputTypes(agents));
  writeWarnings(file, text, output);
  const problems = await problemsFor(text, agents);
  const { place } = text;
  return sagaOrThrow(problems.length === 0 ? text : { kind: 'refused', problems, place }, file);
}

/** Returns a function that finds the JSON types which an agent accepts in its input. */
export function inputTypes(agents: readonly AnyAgent[] = []): InputTypes {
  return (name, path) => {
    const agent = agents.find((one) => one.name === name);
    return agent === undefined ? [] : typesAt(jsonSchemaOf(agent.input), path);
  };
}

function typesAt(schema: unknown, path: readonly (string | number)[]): readonly string[] {
  if (!isRecord(schema)) return [];
  const {
    anyOf,
    oneOf,
    allOf,
    type,
    enum: choices,
    properties,
    additionalProperties,
    items,
  } = schema as JsonSchema;
  const among = [anyOf, oneOf, allOf].flatMap((one) => (Array.isArray(one) ? (one as unknown[]) : []));
  if (among.length > 0) return among.flatMap((one) => typesAt(one, path));
  const [first, ...rest] = path;
  if (first === undefined) {
    const types = type ?? (Array.isArray(choices) ? choices.map((choice) => typeof choice) : []);
    return [types].flat().map(String);
  }
  if (typeof first === 'number') return typesAt(items, rest);
  const own = isRecord(properties) && Object.hasOwn(properties, first) ? properties[first] : undefined;
  return typesAt(own ?? additionalProperties, rest);
}

/** Returns the agents of the configuration, or undefined if there is no configuration file. */
export async function knownAgents(flags: CommonFlags): Promise<readonly AnyAgent[] | undefined> {
  const { file, agents } = await configOf(flags);
  return file === undefined ? undefined : agents;
}

/** Returns all problems of a saga, including those with `agents` if they are known. */
export async function problemsFor(
  text: SagaText,
  agents: readonly AnyAgent[] | undefined,
): Promise<readonly SagaFileProblem[]> {
  if (text.kind === 'refused' || agents === undefined) return text.problems;
  const plan = sagaPlan(text.input);
  const names = new Set(agents.map(({ name }) => name));
  const policies = Object.fromEntries(agents.map((agent) => [agent.name, agent.resolvedPolicy]));
  const unknown = planProblems(plan, names).filter(({ code }) => code === 'UnknownAgent');
  const incapable = plan.steps.flatMap((step, index) => {
    const problem = names.has(step.agent ?? '') ? kindProblem({ steps: [step] }, policies) : undefined;
    return problem === undefined ? [] : [{ ...problem, path: ['steps', index, 'kind'] }];
  });
  const refused = await inputProblems(plan, agents);
  return [...unknown, ...incapable, ...refused].map(({ code, path = [], step, message }) => ({
    code,
    ...text.place(path),
    field: path
      .map((part) => (typeof part === 'number' ? `[${part}]` : `.${part}`))
      .join('')
      .slice(1),
    ...omitUndefined({ step }),
    message,
  }));
}

/**
 * Returns the step inputs that the agents' schemas reject. Skips inputs that refer to the outputs of other
 * steps.
 */
async function inputProblems({ steps }: Plan, agents: readonly AnyAgent[]): Promise<PlanProblem[]> {
  const problems = steps.map(async (step, index): Promise<PlanProblem[]> => {
    const agent = agents.find(({ name }) => name === step.agent);
    const refers = stepNeeds({ ...step, needs: [] }).length > 0;
    if (agent === undefined || step.input === undefined || refers) return [];
    try {
      const { issues = [] } = await agent.input['~standard'].validate(step.input);
      return issues.map(({ message, path = [] }) => {
        const inner = path.map((part) => (typeof part === 'object' ? part.key : part));
        const at = inner.filter((part) => typeof part === 'string' || typeof part === 'number');
        return {
          code: 'StepInvalid',
          step: step.id,
          path: ['steps', index, 'input', ...at],
          message: `expected what agent "${agent.name}" takes: ${message}`,
        };
      });
    } catch {
      // The schema cannot be checked here. The worker will check it.
      return [];
    }
  });
  return (await Promise.all(problems)).flat();
}

/** Writes one line per problem. */
export function writeProblems(file: string, problems: readonly SagaFileProblem[], output: Output): void {
  for (const problem of problems) output.fail(problemText(file, problem));
}

/** Writes one line per warning. */
export function writeWarnings(file: string, text: SagaText, output: Output): void {
  if (text.kind === 'refused') return;
  for (const warning of text.warnings) output.warn(problemText(file, warning));
}
