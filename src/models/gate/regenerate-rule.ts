/** After Regenerate, a model may word the write of the replaced answer differently. Only a person can tell that from a new write. */
import { askOrRefuse } from './doubts';
import type { Rule } from './types';
import { isEqual } from './write-rules';

/** Steps may be waiting for a question with this sentence, so it must not change. */
export const REGENERATED = 'The answer that this one replaces has already called it with another input.';

export const askAfterRegenerate: Rule = (facts) => {
  const { name, rights, hasBegun, history } = facts;
  if (hasBegun || !history?.isWrite || rights.repeatable) return undefined;
  const written = history.calls.filter((call) => call.isRegenerated && call.name === name);
  // The rules for equal writes decide on an equal call.
  if (written.length === 0 || written.some((call) => isEqual(call, facts))) return undefined;
  return askOrRefuse(facts, 'regenerated', { followsRegenerate: true }, REGENERATED);
};
