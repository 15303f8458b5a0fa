/** Schemas of tools that providers refuse. One such tool fails the whole request. */
import { isRecord } from '../../../core/values/json';
import { BadRequest, type ScriptedRequest, listOf } from '../request';
import { openaiRefusal } from './refusals';

const COMBINATORS: readonly string[] = ['oneOf', 'anyOf', 'allOf'];

export function checkClaudeSchemas({ tools }: ScriptedRequest): void {
  const index = tools.findIndex(({ input }) => hasKeyword(input, COMBINATORS));
  if (index < 0) return;
  throw new BadRequest(
    `tools.${index}.custom.input_schema: input_schema does not support oneOf, allOf, or anyOf at the top level`,
  );
}

export function checkOpenaiSchemas({ tools }: ScriptedRequest): void {
  for (const [index, { name, input }] of tools.entries()) {
    const problem = findOpenaiProblem(input);
    if (problem === undefined) continue;
    const message = `Invalid schema for function '${name}': ${problem}.`;
    throw openaiRefusal(message, `tools[${index}].parameters`, 'invalid_function_parameters');
  }
}

function findOpenaiProblem(schema: unknown): string | undefined {
  if (hasKeyword(schema, [...COMBINATORS, 'enum', 'not']))
    return "schema must have type 'object' and not have 'oneOf'/'anyOf'/'allOf'/'enum'/'not' at the top level";
  return lacksItems(schema) ? 'array schema missing items' : undefined;
}

function hasKeyword(schema: unknown, keywords: readonly string[]): boolean {
  return isRecord(schema) && keywords.some((keyword) => keyword in schema);
}

function lacksItems(schema: unknown): boolean {
  if (!isRecord(schema)) return false;
  const { type, items, properties, anyOf } = schema;
  if (type === 'array' && items === undefined) return true;
  return [items, ...listOf(anyOf), ...(isRecord(properties) ? Object.values(properties) : [])].some(
    lacksItems,
  );
}
