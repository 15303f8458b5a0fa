/**
 * The state of an attempt for code that has only the agent's context, such as a model agent. It is a field of the
 * context, so a user's `{ ...context }` keeps it.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { AgentContext } from '../agent-context';
import type { AttemptScope } from './scope';

export interface AttemptState {
  /** Absent in a context that a test has made by hand. */
  readonly scope?: AttemptScope;
  /** Returns `model`, `embeddingModel` and `tool` for a changed copy of the context. */
  readonly bindModels?: (context: () => AgentContext) => Partial<AgentContext>;
  /** The values that each schema has produced. */
  parsed?: Map<StandardSchemaV1, Set<unknown>>;
  /** The counts of equal tool calls, and the end of the last call that asks a person. */
  toolQuestions?: { readonly counts: Map<string, number>; last: Promise<void> };
}

/** The name of the field. A project's agents and its worker may use different copies of this package. */
export const ATTEMPT_STATE: unique symbol = Symbol.for('cadre.attempt');

export function readAttemptState(context: AgentContext): AttemptState {
  const found = Reflect.get(context, ATTEMPT_STATE) as AttemptState | undefined;
  if (found !== undefined) return found;
  const state = {};
  Reflect.set(context, ATTEMPT_STATE, state);
  return state;
}
