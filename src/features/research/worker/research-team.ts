import type { AnyAgent } from '../../../activities/define-agent';
import { checkModelName, chosenModel } from '../../../models/providers/providers';
import type * as agents from './agents';
import type * as models from './model-team';

/**
 * Returns the agents `planner`, `research`, `analysis` and `writer`, which answer a question about a folder of
 * documents. `model` is `provider/model`. Default: CADRE_MODEL. Without a model, they select sentences of the
 * documents. Throws ModelUnknown.
 *
 * - The columns of a PDF are read one after the other, and the rows of a table are quoted separately.
 * - Words that are hyphenated at the end of a line are joined, so a rare compound can lose its hyphen.
 * - The search compares words, not meanings. It supports Chinese, Japanese and Thai, but matches inflected forms
 *   only in English.
 * - If no document contains a word of the question, the report names that word.
 *
 * @example
 * export default defineTeam({ agents: researchTeam() });
 */
export function researchTeam(model: string | undefined = chosenModel()): readonly AnyAgent[] {
  // Loaded here, because most commands do not need these agents.
  return model === undefined
    ? (require('./agents') as typeof agents).embeddedAgents
    : (require('./model-team') as typeof models).modelTeam(checkModelName(model));
}
