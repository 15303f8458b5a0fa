/**
 * Describes agents to the planning model in few tokens, with their input as a TypeScript type instead of a
 * JSON schema.
 */
import { BREAKER_WORDS } from '../../../../core/breaker/details';
import { isRecord } from '../../../../core/values/json';
import type { RosterEntry } from '../../../../core/attempt/policy';

/**
 * Returns a description in one line. `shown`: true if the prompt already shows a step of this agent with its
 * input.
 */
export function describeAgent(
  { name, description, skills, input, queue, breaker }: RosterEntry,
  shown: boolean,
): string {
  const { pollers, backlog } = queue;
  const facts = [
    ...(skills.length === 0 ? [] : [`skills: ${skills.join(', ')}`]),
    ...(pollers === undefined ? [] : [`workers: ${pollers}`]),
    ...(backlog === undefined ? [] : [`waiting: ${backlog}`]),
    ...(breaker === undefined ? [] : [`its breaker is ${BREAKER_WORDS[breaker.kind]}`]),
    ...(shown
      ? ['input: as in the plan below']
      : input === undefined
        ? []
        : [`input: ${describeType(input)}`]),
  ];
  return `- ${name}: ${description} (${facts.join('; ')})`;
}

/** Maximum nesting depth. Deeper objects appear as `object`. */
const DEPTH_MAXIMUM = 4;

/** Converts a JSON schema to a TypeScript type, with field descriptions as comments. */
export function describeType(schema: unknown, depth = 0): string {
  if (!isRecord(schema)) return 'unknown';
  const { type, properties, required, items, enum: values, anyOf, oneOf } = schema;
  const several = anyOf ?? oneOf;
  if ('const' in schema) return JSON.stringify(schema['const']);
  if (Array.isArray(values)) return values.map((value) => JSON.stringify(value)).join(' | ');
  if (Array.isArray(several)) return several.map((one) => describeType(one, depth + 1)).join(' | ');
  if (Array.isArray(type)) return type.join(' | ');
  if (type === 'array') return `${wrapped(describeType(items, depth + 1))}[]`;
  if (type !== 'object') return typeof type === 'string' ? type : 'unknown';
  const fields = isRecord(properties) ? Object.entries(properties) : [];
  if (fields.length === 0 || depth >= DEPTH_MAXIMUM) return 'object';
  const needed: readonly unknown[] = Array.isArray(required) ? required : [];
  const words = fields.map(([name, field]) => {
    const said =
      isRecord(field) && typeof field['description'] === 'string' ? ` /* ${field['description']} */` : '';
    return `${name}${needed.includes(name) ? '' : '?'}: ${describeType(field, depth + 1)}${said}`;
  });
  return `{ ${words.join(', ')} }`;
}

function wrapped(type: string): string {
  return type.includes(' | ') ? `(${type})` : type;
}
