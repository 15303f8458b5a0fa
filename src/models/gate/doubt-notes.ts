/** Adds the doubts of the gate to an approval. Steps may be waiting for these questions, so their texts must not change. */
import type { Ask } from '../../activities/questions/ask';
import { REGENERATED } from './regenerate-rule';
import { REPORTED } from './reported-failure-rule';
import type { Terms } from './types';
import { describeUnanswered } from './unknown-outcome-rule';

export function addDoubtNote(ask: Ask, terms: Terms): Ask {
  const doubts = listDoubts(terms);
  if (doubts.length === 0) return ask;
  return (asked) => ask({ ...asked, question: `${asked.question} ${doubts.join(' ')} Check that first.` });
}

/** Returns true if a call asks because it may repeat an effect that the records do not show. */
export function hasDoubt(terms: Terms): boolean {
  return listDoubts(terms).length > 0;
}

function listDoubts({ unanswered, repeatsUnanswered, repeatsReported, followsRegenerate }: Terms): string[] {
  return [
    unanswered && describeUnanswered(unanswered),
    repeatsUnanswered && 'An equal call got no answer from its MCP server, and may have had its effect.',
    repeatsReported && REPORTED,
    followsRegenerate && REGENERATED,
  ].filter((doubt) => doubt !== undefined);
}
