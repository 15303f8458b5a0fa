/**
 * Tracks the values that a schema has produced in an attempt, such as answers of models. If the agent returns
 * one of them, the same schema must not transform it again. Values are compared as JSON, so a value that the
 * agent has changed is still checked.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { canonicalJson } from '../../core/json';
import type { AgentContext } from '../agent-context';
import { perAttempt } from '../per-attempt';

const parsedIn = perAttempt(() => new Map<StandardSchemaV1, Set<unknown>>());

export function markParsed(context: AgentContext, schema: StandardSchemaV1, value: unknown): void {
  const parsed = parsedIn(context);
  parsed.set(schema, (parsed.get(schema) ?? new Set()).add(keyOf(value)));
}

export function isParsed(context: AgentContext, schema: StandardSchemaV1, value: unknown): boolean {
  return parsedIn(context).get(schema)?.has(keyOf(value)) === true;
}

function keyOf(value: unknown): unknown {
  try {
    return canonicalJson(value);
  } catch {
    // A transform may return a value that is not JSON, such as a BigInt.
    return value;
  }
}
