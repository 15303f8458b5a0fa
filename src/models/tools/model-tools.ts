import type { StandardSchemaV1 } from '@standard-schema/spec';
import { invalid } from '../../activities/definition/agent-fields';
import type { JsonSchema } from '../../activities/schemas/json-schema';
import { refuseUnknown } from '../../activities/definition/policy-fields';
import { validate } from '../../activities/schemas/validate';
import { CadreError } from '../../core/errors/failures';
import { isRecord, valueAt } from '../../core/values/json';
import { aiSdk } from '../ai-sdk';
import { checkPlainTool } from '../loop/sdk-settings';
import { convertResultPart } from '../providers/convert-files';
import { SCHEMA_ADVICE, toModelSchema } from '../schemas/model-schema';
import { isBrowserTool } from './browser-tool';
import { flattenTool } from './flatten-tool';
import { RETURNS_JSON } from './tool-output';
import type { ToolCompensation } from './tool-step';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { AiTool, ToolContext, ToolOptions, ToolRights } from './tool-types';
import { type Supplied, wording } from '../../util/wording';

/** A function that a model can call. */
export interface ModelTool<Input = unknown, Added = unknown>
  extends ToolRights<Input>,
    ToolCompensation<Input> {
  /** Purpose of the tool. The model uses it to choose a tool. */
  readonly description: string;
  /**
   * Standard Schema that can be converted to JSON schema, such as those of Zod 3.24 or newer. If the input
   * does not match, the model gets the error.
   *
   * Local servers such as llama.cpp and Ollama fail on most patterns, and on a `maxLength` or `maxItems` of 2,000 or
   * more. Cadre moves those constraints into the field's description for them, also in `output`, and still validates them.
   */
  readonly input: StandardSchemaV1<unknown, Input>;
  /**
   * Runs the tool and returns JSON. The result is recorded, so a retry of the step does not run the tool
   * again. If the function throws, the model gets the error message. `ApplicationFailure` and Cadre failures
   * end the attempt instead, which is then retried by the agent's policy.
   */
  run(input: Input, context: ToolContext & Added): unknown;
}

/** A tool without `run`. The page of a chat gives its output. Elsewhere, a person does. */
export interface BrowserTool<Input = unknown>
  extends ToolRights<Input>,
    Pick<ModelTool<Input>, 'description' | 'input'> {
  /** Schema of the output. If the output does not match, the model gets the error. Default: any JSON. */
  readonly output?: StandardSchemaV1;
  readonly run?: never;
}

/** A result of `tool()` of AI SDK 6 or 7, or a provider's own tool. Add its rights to a copy: `{ ...tool, effect: 'read' }`. */
export interface SdkTool<Input = unknown> extends ToolRights<Input>, ToolCompensation<Input> {
  readonly inputSchema: unknown;
  readonly description?: unknown;
  readonly needsApproval?: unknown;
  readonly execute?: ((input: Input, options: never) => unknown) | undefined;
}

/** Tools by name, with the type of each tool's input. */
export type ModelTools<Inputs, Added = unknown> = {
  readonly [Name in keyof Inputs]:
    | ModelTool<Inputs[Name], Added>
    | SdkTool<Inputs[Name]>
    | BrowserTool<Inputs[Name]>;
};

// oxlint-disable-next-line typescript/no-explicit-any -- `run` is contravariant in its input: tools of different inputs have no narrower type.
export type AnyTools = Readonly<Record<string, ModelTool<any> | SdkTool<any> | BrowserTool<any>>>;

export const RIGHTS_FIELDS = [
  'approval',
  'effect',
  'allowWritesAfterUntrusted',
  'trusted',
  'repeatable',
  'onFailure',
  'maxResultBytes',
] satisfies (keyof ToolRights)[];
const TOOL_FIELDS = [
  ...RIGHTS_FIELDS,
  'description',
  'input',
  'run',
  'compensate',
] satisfies (keyof ModelTool)[];
const RESULT_BYTES_RANGE = [1024, 16 * 1024 * 1024] as const;
/** Tool names that all providers accept. */
const NAME = /^[A-Za-z0-9_-]{1,64}$/;

/**
 * Validates the tools of an agent. Throws ConfigInvalid for an invalid tool and PolicyInvalid for an unknown
 * field.
 */
export function checkTools(agent: string, tools: AnyTools): void {
  if (!isRecord(tools)) throw invalid(agent, 'tools', 'an object of tools by name', tools);
  for (const [name, tool] of Object.entries(tools)) {
    if (!NAME.test(name))
      throw invalid(agent, 'tools', 'an object whose names have 1 to 64 characters of A-Z a-z 0-9 _ -', name);
    checkTool(agent, `tools.${name}`, tool);
  }
}

function checkTool(agent: string, of: string, tool: ModelTool | SdkTool | BrowserTool): void {
  if (typeof tool !== 'object' || tool === null)
    throw invalid(agent, of, '{ description, input, run }', tool);
  if (isSdkTool(tool)) return checkSdkTool(agent, of, tool);
  refuseUnknown(agent, of, tool, 'run' in tool ? TOOL_FIELDS : [...TOOL_FIELDS, 'output']);
  checkRights(agent, of, tool);
  if (typeof tool.description !== 'string' || tool.description.trim() === '') {
    throw invalid(agent, `${of}.description`, 'a non-empty string', tool.description);
  }
  if (!Reflect.has(tool, 'run')) checkBrowserTool(agent, of, tool);
  else if (typeof (tool as { run?: unknown }).run !== 'function') {
    throw invalid(agent, `${of}.run`, 'a function', typeof (tool as { run?: unknown }).run);
  }
  const kind = isRecord(tool.input?.['~standard']) ? toModelSchema(tool.input).kind : 'missing';
  if (kind === 'missing' || kind === 'partial') {
    const expected = 'a Standard Schema that can be converted to JSON schema';
    const { message } = invalid(agent, `${of}.input`, expected, typeof tool.input);
    throw new CadreError('ConfigInvalid', `${message}. ${SCHEMA_ADVICE}`);
  }
}

function checkBrowserTool(agent: string, of: string, tool: object): void {
  const { compensate, output } = tool as { compensate?: unknown; output?: Partial<StandardSchemaV1> | null };
  if (compensate !== undefined)
    throw invalid(
      agent,
      `${of}.compensate`,
      'left out, because a tool without `run` or `execute` runs in the browser',
      typeof compensate,
    );
  if (output === undefined) return;
  if (isSdkTool(tool))
    throw invalid(agent, `${of}.output`, 'named `outputSchema` in a tool of the AI SDK', typeof output);
  if (typeof output?.['~standard']?.validate !== 'function')
    throw invalid(agent, `${of}.output`, 'a Standard Schema', typeof output);
}

function isSdkTool(tool: object): tool is SdkTool {
  return 'inputSchema' in tool && !('run' in tool);
}

function checkSdkTool(agent: string, of: string, tool: SdkTool): void {
  checkRights(agent, of, tool);
  checkPlainTool(agent, of, tool as AiTool);
  if (Reflect.get(tool, 'contextSchema') !== undefined)
    throw invalid(
      agent,
      `${of}.contextSchema`,
      'left out: only a ToolLoopAgent has a `toolsContext`',
      'a schema',
    );
  if (tool.execute !== undefined) return;
  if (isBrowserTool(tool as AiTool)) return checkBrowserTool(agent, of, tool);
  const given = [...RIGHTS_FIELDS, 'compensate'].find((field) => field in tool);
  if (given !== undefined)
    throw invalid(
      agent,
      `${of}.${given}`,
      'left out, because the provider runs this tool',
      Reflect.get(tool, given),
    );
}

/** Validates the rights of a tool. Throws ConfigInvalid. */
export function checkRights(agent: string, of: string, rights: ToolRights): void {
  const { effect = 'write', allowWritesAfterUntrusted = false, trusted = false, maxResultBytes } = rights;
  if (effect !== 'read' && effect !== 'write' && typeof effect !== 'function')
    throw invalid(agent, `${of}.effect`, "'read' or 'write', or a function of the input", effect);
  if (typeof allowWritesAfterUntrusted !== 'boolean' && typeof allowWritesAfterUntrusted !== 'function') {
    const expected = 'true or false, or a function of the input';
    throw invalid(agent, `${of}.allowWritesAfterUntrusted`, expected, allowWritesAfterUntrusted);
  }
  const { repeatable = false, onFailure = 'fail' } = rights;
  for (const [field, value] of Object.entries({ trusted, repeatable })) {
    if (typeof value !== 'boolean') throw invalid(agent, `${of}.${field}`, 'true or false', value);
  }
  if (onFailure !== 'fail' && onFailure !== 'return')
    throw invalid(agent, `${of}.onFailure`, "'fail' or 'return'", onFailure);
  const { approval = false } = rights;
  if (typeof approval !== 'boolean' && typeof approval !== 'function')
    throw invalid(agent, `${of}.approval`, 'true, false or a function of the input', approval);
  if (maxResultBytes === undefined || maxResultBytes === Infinity) return;
  const [least, most] = RESULT_BYTES_RANGE;
  if (Number.isInteger(maxResultBytes) && maxResultBytes >= least && maxResultBytes <= most) return;
  const expected = `a whole number from ${least} to ${most}, or Infinity`;
  throw invalid(agent, `${of}.maxResultBytes`, expected, maxResultBytes);
}

/**
 * Validates the rights of all `tools`. Throws ConfigInvalid if a tool has none, and PolicyInvalid for an
 * unknown field.
 */
export function checkAllRights(
  agent: string,
  rights: Readonly<Record<string, ToolRights>>,
  tools: readonly string[],
): void {
  for (const [name, one] of Object.entries(rights)) {
    refuseUnknown(agent, `rights.${name}`, one, [...RIGHTS_FIELDS, 'compensate']);
    checkRights(agent, `rights.${name}`, one);
  }
  const missing = tools.filter((name) => !Object.hasOwn(rights, name));
  if (missing.length === 0) return;
  throw new CadreError(
    'ConfigInvalid',
    `Expected \`rights\` of agent "${agent}" to contain the rights of each tool, such as { effect: 'read' }. Missing: ${missing.join(', ')}`,
  );
}

/** Converts a tool to one of the AI SDK, for Cadre's own loop. */
export function toAiTool(tool: ModelTool | SdkTool | BrowserTool): AiTool {
  if (isSdkTool(tool)) return forOwnLoop(flattenTool(tool as AiTool));
  const { description, input } = tool;
  const inputSchema = aiSdk().jsonSchema(toModelSchema(input).json as JsonSchema, {
    validate: (value) => checked(input, value),
  });
  if (tool.run === undefined) {
    const { output } = tool;
    const outputSchema =
      output &&
      aiSdk().jsonSchema(() => toModelSchema(output).json ?? {}, {
        validate: (value) => checked(output, value, 'It'),
      });
    return { description, inputSchema, ...omitUndefined({ outputSchema }) };
  }
  const execute = (given: unknown, { cadre }: ToolOptions): unknown => tool.run(given, cadre);
  return { description, inputSchema, execute, [RETURNS_JSON]: true } as unknown as AiTool;
}

/** Gives the tool a fixed description, and results in their recorded form. Only a `ToolLoopAgent` can defer a tool. */
function forOwnLoop({ deferLoading: _deferred, ...tool }: AiTool): AiTool {
  const { description, toModelOutput } = tool as Omit<AiTool, 'description'> & { description?: unknown };
  const convert =
    toModelOutput &&
    (async (options: Parameters<typeof toModelOutput>[0]) => {
      const output = await toModelOutput(options);
      return output.type === 'content' ? { ...output, value: output.value.map(convertResultPart) } : output;
    });
  const text: unknown = typeof description === 'function' ? description({ context: undefined }) : description;
  return { ...tool, ...omitUndefined({ description: text, toModelOutput: convert }) } as AiTool;
}

/** Validates the input or output of a tool, in the form that the AI SDK expects. */
export async function checked(
  schema: StandardSchemaV1,
  value: unknown,
  what = 'The input',
): Promise<{ success: true; value: unknown } | { success: false; error: Error }> {
  try {
    return { success: true, value: await validate(schema, value, 'AgentInputInvalid', what) };
  } catch (error) {
    markInputError((error as Error).message, { issues: valueAt(error, ['details']) });
    return { success: false, error: error as Error };
  }
}

/** Marks the error of a tool's input as Cadre's wording, in the line in which the AI SDK shows it to the model. */
export function markInputError(message: string, supplied: Supplied): void {
  wording(`Error message: ${message}`, supplied);
}
