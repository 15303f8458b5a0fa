import { MEMORY_RULE } from '../../../models/memory/memory-paragraph';
import { JSON_RULE } from '../../../models/output/structured';
import { CONVERTED_RULE } from '../../../models/schemas/converted-output';
import { UNTRUSTED_RULE } from '../../../util/untrusted';

// The check of released texts needs these two whole in their own modules, so their starts are repeated here.
const SCHEMA_RULE = 'It must match this JSON schema:';
const LAST_CALL_RULE = 'You cannot call tools any more, since';

/** The starts of Cadre's paragraphs, in the order in which they follow an agent's instructions. */
const ADDED = [JSON_RULE, SCHEMA_RULE, CONVERTED_RULE, MEMORY_RULE, UNTRUSTED_RULE, LAST_CALL_RULE];

/** Returns recorded instructions without the paragraphs that Cadre adds, because a rehearsal adds them again. */
export function omitAddedParagraphs(recorded: string): string {
  const paragraphs = recorded.split('\n\n');
  for (const start of ADDED.toReversed()) if (paragraphs.at(-1)?.startsWith(start)) paragraphs.pop();
  return paragraphs.join('\n\n').trim();
}
