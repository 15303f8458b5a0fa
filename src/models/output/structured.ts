/**
 * Requests answers as JSON and validates them against a schema. The provider's own validation is not trusted.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { OutputInterface as Output } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import type { JsonSchema } from '../../activities/schemas/json-schema';
import { markParsed } from '../../activities/attempt/parsed-values';
import { validate } from '../../activities/schemas/validate';
import { failureInfo } from '../../core/errors/failure-info';
import { omitUndefined } from '../../core/values/omit-undefined';
import { removeFence } from '../../core/text/remove-fence';
import type { Reading } from '../loop/conversation-options';
import { describeConverted, fitsResponseFormat } from '../schemas/converted-output';
import { convertOrWarn } from '../schemas/model-schema';
import { valueAt } from '../../core/values/json';
import { fixedWording, wording } from '../../util/wording';

export const JSON_RULE = fixedWording('Answer with JSON alone: no other text, and no fence around it.', {
  output: 'json',
});

/** How to request and read a JSON answer. */
export interface Structured<Value> {
  readonly output: Output;
  /**
   * Paragraphs for the system prompt. They contain the schema, since not every provider shows it to the
   * model.
   */
  readonly paragraphs: readonly string[];
  readonly read: (text: string) => Promise<Reading<Value>>;
}

/**
 * Creates the request for an answer that matches `schema`. `check` looks for other problems in a matching
 * value, and returns undefined if there are none. `owner` names the agent or the function in a warning.
 */
export function structured<Value>(
  context: AgentContext,
  owner: string,
  schema: StandardSchemaV1<unknown, Value>,
  check: (value: Value) => string | undefined | Promise<string | undefined> = () => undefined,
): Structured<Value> {
  return {
    ...requestJson(owner, schema),
    read: async (text) => {
      const parsed = parse(text);
      const valid = 'problem' in parsed ? parsed : await matching(schema, parsed.value);
      if ('problem' in valid) return valid;
      markParsed(context, schema, valid.value);
      const problem = await check(valid.value);
      return problem === undefined ? valid : { problem: wording(problem, { problem }) };
    },
  };
}

function requestJson(owner: string, schema: StandardSchemaV1): Omit<Structured<unknown>, 'read'> {
  const { kind, json } = convertOrWarn(schema, `the output of ${owner}`);
  if (kind === 'missing') return { output: jsonOutput(undefined), paragraphs: [JSON_RULE] };
  if (kind === 'standard') {
    const paragraph = `It must match this JSON schema:\n${JSON.stringify(json)}`;
    return { output: jsonOutput(json), paragraphs: [JSON_RULE, wording(paragraph, { schema: json })] };
  }
  return {
    output: jsonOutput(fitsResponseFormat(json) ? json : undefined),
    paragraphs: [JSON_RULE, wording(describeConverted(json), { schema: json })],
  };
}

async function matching<Value>(
  schema: StandardSchemaV1<unknown, Value>,
  value: unknown,
): Promise<Reading<Value>> {
  try {
    return { value: await validate(schema, value, 'ModelOutputInvalid', 'it') };
  } catch (error) {
    const { message } = failureInfo(error);
    return { problem: wording(message, { issues: valueAt(error, ['details']) ?? message }) };
  }
}

/** Creates an output that requests JSON from the AI SDK but leaves parsing to `read`. */
function jsonOutput(schema: JsonSchema | undefined): Output {
  return {
    name: 'object',
    responseFormat: Promise.resolve({ type: 'json', ...omitUndefined({ schema }) }),
    parseCompleteOutput: ({ text }) => Promise.resolve(text),
    parsePartialOutput: () => Promise.resolve(undefined),
    createElementStreamTransform: () => undefined,
  };
}

function parse(text: string): Reading<unknown> {
  if (text.trim() === '') return { problem: 'it was empty' };
  try {
    return { value: JSON.parse(removeFence(text)) as unknown };
  } catch (error) {
    return { problem: `it is not JSON: ${failureInfo(error).message}` };
  }
}
