/**
 * Runs the function `prepare` of a model agent, and checks its result.
 *
 * The result can contain API keys. So it is never recorded, and errors name the type of a value instead of the value.
 */
import type { AgentContext } from '../activities/agent-context';
import { CadreError } from '../core/errors/failures';
import { isRecord } from '../core/values/json';
import { isKey } from '../core/naming/key';
import { oneLine } from '../core/text/one-line';
import type { Model } from './loop/conversation-options';
import { STEPS_RANGE } from './loop/step-count';
import { withoutSecrets } from './call/model-failure';
import type { PromptFunction } from './prompts/prompt-functions';
import { MODEL_OBJECTS, OUTDATED_MODEL, isModelObject, isOutdatedModel } from './providers/model-object';
import type { ProviderOptions } from './providers/provider-options';
import { checkModelName } from './providers/providers';

/** The settings of one request. A field that is absent or undefined keeps the agent's setting. */
export interface PreparedSettings<Chosen = Model> {
  /**
   * `provider/model`, a model object of the AI SDK, or a list with fallbacks. It replaces the agent's whole list, so the
   * agent needs no `model`. If neither gives one and CADRE_MODEL is not set, the step fails with ModelUnknown.
   * `cadre doctor` cannot check this model, and the `--model` of a rehearsal replaces it.
   */
  readonly model?: Chosen | readonly Chosen[] | undefined;
  /** Options for the provider. They are merged into those of the agent. */
  readonly providerOptions?: ProviderOptions | undefined;
  /** Maximum number of model calls, 1 to 10,000. */
  readonly maxSteps?: number | undefined;
  /**
   * The names of the only tools that the model sees and that can run. This also applies to delegates, handoffs,
   * background jobs, and the tools of MCP servers, the memory, the workspace and the board. `[]` allows none.
   *
   * Any other tool does not run, even if a person has approved its call. Its earlier calls can still be undone. The list
   * replaces the `activeTools` of a `ToolLoopAgent`, whose hooks can only narrow it.
   *
   * An MCP server without an active tool is not contacted. If `calls` requires one of its tools, the step fails.
   */
  readonly activeTools?: readonly string[] | undefined;
  /**
   * The `options` for the `prepareCall` of a `ToolLoopAgent`. Its `callOptionsSchema` checks them. Without `prepareCall`,
   * they fail the step with ConfigInvalid.
   */
  readonly options?: unknown;
  /**
   * The key of the circuit breaker, such as a customer's id. It appears in logs and histories, so it must not be a
   * secret. Default: `policy.breaker.key`, or the name of the chosen model.
   *
   * The breaker has the settings of `policy.breaker`, and each fallback model gets the key `KEY MODEL`. Include the
   * model's name if an outage of one model must not pause a customer's other models.
   */
  readonly breaker?: string | undefined;
}

interface PreparingAgent<Input> {
  readonly name: string;
  readonly prepare?: PromptFunction<Input, PreparedSettings>;
}

type Rule = readonly [expected: string, isValid: (value: unknown) => boolean];

const [STEPS_MINIMUM, STEPS_MAXIMUM] = STEPS_RANGE;
const RULES: Readonly<Record<keyof PreparedSettings, Rule>> = {
  model: [
    `provider/model, ${MODEL_OBJECTS}, or a non-empty list of these`,
    (value) => (Array.isArray(value) ? value.length > 0 && value.every(isModel) : isModel(value)),
  ],
  providerOptions: [
    "one object per provider, such as { openai: { serviceTier: 'flex' } }",
    (value) => isRecord(value) && Object.values(value).every(isRecord),
  ],
  maxSteps: [
    `a whole number from ${STEPS_MINIMUM} to ${STEPS_MAXIMUM}`,
    (value) => Number.isInteger(value) && Number(value) >= STEPS_MINIMUM && Number(value) <= STEPS_MAXIMUM,
  ],
  activeTools: [
    'a list of tool names',
    (value) => Array.isArray(value) && value.every((name) => typeof name === 'string'),
  ],
  options: ['any value', () => true],
  breaker: ['a key of 1 to 200 characters without control characters', isKey],
};

/** Returns no settings if the agent has no `prepare`. Throws ConfigInvalid, ModelUnknown and the errors of the function. */
export async function runPrepare<Input>(
  { name, prepare }: PreparingAgent<Input>,
  input: Input,
  { call: _call, ...context }: AgentContext,
): Promise<PreparedSettings> {
  if (prepare === undefined) return {};
  const result: unknown = await (async () => prepare(input, context))().catch(rethrowWithoutSecrets);
  if (!isRecord(result) || isModelObject(result))
    throw invalidResult(name, 'an object with settings, such as { model } or {}', describeType(result));
  for (const [field, value] of Object.entries(result)) {
    if (!Object.hasOwn(RULES, field)) {
      const advice =
        field === 'tools' ? '. Declare all tools on the agent, and choose with `activeTools`' : '';
      const fields = `only the fields ${Object.keys(RULES).join(', ')}`;
      throw invalidResult(name, fields, `\`${oneLine(field, 80)}\`${advice}`);
    }
    const [expected, isValid] = RULES[field as keyof PreparedSettings];
    if (value !== undefined && !isValid(value))
      throw invalidResult(name, `\`${field}\` as ${expected}`, describeType(value));
  }
  const prepared = result as PreparedSettings;
  for (const model of listChosenModels(prepared) ?? []) if (typeof model === 'string') checkModelName(model);
  return prepared;
}

/** Returns undefined if `prepare` has chosen no model. */
export function listChosenModels({ model }: PreparedSettings): readonly Model[] | undefined {
  return model === undefined ? undefined : [model].flat();
}

export function invalidResult(agent: string, expected: string, got: string): CadreError {
  return new CadreError(
    'ConfigInvalid',
    `Expected \`prepare\` of agent "${agent}" to return ${expected}, got ${got}`,
  );
}

/** The task records the error with its causes, and `prepare` handles the keys of customers. */
function rethrowWithoutSecrets(error: unknown): never {
  const seen = new Set<unknown>();
  for (let one = error; one instanceof Error && !seen.has(one); one = one.cause) {
    seen.add(one);
    for (const field of ['message', 'stack'] as const) {
      const value = withoutSecrets(one[field] ?? '');
      if (value !== one[field])
        Reflect.defineProperty(one, field, { value, writable: true, configurable: true });
    }
  }
  throw typeof error === 'string' ? withoutSecrets(error) : error;
}

function isModel(value: unknown): boolean {
  return typeof value === 'string' || isModelObject(value);
}

function describeType(value: unknown): string {
  if (value === undefined || value === null || typeof value === 'number') return String(value);
  if (typeof value === 'string') return `a string of ${value.length} characters`;
  if ([value].flat().some(isOutdatedModel)) return OUTDATED_MODEL;
  if (Array.isArray(value)) return value.length === 0 ? 'an empty list' : 'another list';
  if (isModelObject(value)) return 'a model';
  return typeof value === 'object' ? 'another object' : `a ${typeof value}`;
}
