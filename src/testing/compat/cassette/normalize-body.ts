import { removeOwnFacts } from './earlier-facts';
import { normalizeResults } from './earlier-results';
import { convertSchemas } from './earlier-schemas';
import { mapTexts, normalizeText } from './earlier-texts';
import { removeAddedSentences } from './added-sentences';

/** Gives the schemas, results and texts of all releases one form. Recordings and requests both pass through it. */
export function normalizeAcrossReleases(body: unknown): unknown {
  // An added sentence would hide the end of a result from `normalizeResults`.
  const bare = mapTexts(removeOwnFacts(body), removeAddedSentences);
  return mapTexts(normalizeResults(convertSchemas(bare)), normalizeText);
}
