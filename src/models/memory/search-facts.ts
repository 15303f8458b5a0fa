/** Finds facts by their words. */

/** A shorter word must match exactly. A longer one also matches words that start with it, such as its plural. */
const PREFIX_MINIMUM = 3;

let segmenter: Intl.Segmenter | undefined;

/**
 * Returns the facts that share a word with `query`, the best first. Rare words count more, and the newer of two equal
 * matches comes first. A query without words matches all. `facts`: the oldest first.
 */
export function searchFacts<Fact extends { readonly text: string }>(
  facts: readonly Fact[],
  query: string,
): Fact[] {
  const wanted = new Set(splitWords(query));
  if (wanted.size === 0) return facts.toReversed();
  const scored = facts.toReversed().map((fact) => ({ fact, words: splitWords(fact.text), score: 0 }));
  for (const word of wanted) {
    const found = scored.filter(({ words }) => words.some((other) => matches(word, other)));
    for (const one of found) one.score += Math.log(1 + facts.length / found.length);
  }
  return scored
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score)
    .map(({ fact }) => fact);
}

function matches(a: string, b: string): boolean {
  const [short, long] = a.length <= b.length ? [a, b] : [b, a];
  return short.length < PREFIX_MINIMUM ? a === b : long.startsWith(short);
}

/** Also splits scripts without spaces. Ignores letter case and accents. */
function splitWords(text: string): string[] {
  segmenter ??= new Intl.Segmenter('en', { granularity: 'word' });
  const words = [...segmenter.segment(text.normalize('NFKC'))].filter(({ isWordLike }) => isWordLike);
  return words.map(({ segment }) =>
    segment
      .toLowerCase()
      .normalize('NFD')
      .replace(/[\u0300-\u036f]/g, ''),
  );
}
