/**
 * Tracks the values that a schema has produced in an attempt, such as answers of models. If the agent returns
 * one of them, the same schema must not transform it again. Values are compared as JSON, so a value that the
 * agent has changed is still checked.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { canonicalJson } from '../../core/values/json';
import type { AgentContext } from '../agent-context';
import { readAttemptState } from './attempt-state';

export function markParsed(context: AgentContext, schema: StandardSchemaV1, value: unknown): void {
  const parsed = (readAttemptState(context).parsed ??= new Map<StandardSchemaV1, Set<unknown>>());
  parsed.set(schema, (parsed.get(schema) ?? new Set()).add(toComparable(value)));
}

export function isParsed(context: AgentContext, schema: StandardSchemaV1, value: unknown): boolean {
  return readAttemptState(context).parsed?.get(schema)?.has(toComparable(value)) === true;
}

function toComparable(value: unknown): unknown {
  try {
    return canonicalJson(value);
  } catch {
    // A transform may return a value that is not JSON, such as a BigInt.
    return value;
  }
}
