/** Formats passages and sentences for a prompt, each with an id by which the model cites it. */
import { locatorOf } from '../documents/locator';
import { parseQuestion } from '../text/question';
import { type PassageStatistics, conceptWeights, score, sumStatistics } from '../text/rank';
import type { Candidate } from '../worker-threads/candidate';
import type { Quote } from '../worker-threads/find-differences';
import type { ShardFindings } from '../worker-threads/find-passages';
import { untrusted } from '../../../../util/untrusted';

/** Text for a prompt, and the passages or quotes by their id. */
export interface Shown<Thing> {
  readonly text: string;
  readonly byId: ReadonlyMap<number, Thing>;
}

/** Maximum number of characters in a prompt, about 30,000 tokens. Further passages are left out. */
const CHARACTERS_MAXIMUM = 120_000;

/** Returns the passages of all shards, the most relevant first. */
export function rankCandidates(
  question: string,
  shards: readonly ShardFindings[],
  given?: PassageStatistics,
): Candidate[] {
  const { concepts } = parseQuestion(question);
  const sum = sumStatistics(
    shards.map((shard) => shard.statistics),
    concepts.length,
  );
  const statistics = given?.containing.length === concepts.length ? given : sum;
  const weights = conceptWeights(statistics).map((rarity, index) => rarity * (concepts[index]?.weight ?? 1));
  const scored = shards
    .flatMap((shard) => shard.candidates)
    .map((candidate) => ({ candidate, score: score(candidate, weights, statistics) }));
  return scored.sort((left, right) => right.score - left.score).map(({ candidate }) => candidate);
}

/** Formats passages with one id per passage. */
export function showPassages(passages: readonly Candidate[]): Shown<Candidate> {
  const byId = new Map<number, Candidate>();
  const text = fitting(passages, (passage) => {
    byId.set(byId.size + 1, passage);
    const sentences = passage.sentences.map((sentence) => sentence.text).join(' ');
    return untrusted(passage.file, `${headingsOf(passage)}[${byId.size}] ${sentences}`);
  });
  return { text, byId };
}

/** Formats passages with one id per sentence. */
export function showSentences(passages: readonly Candidate[]): Shown<Quote> {
  const byId = new Map<number, Quote>();
  const text = fitting(passages, (passage) => {
    const lines = passage.sentences.map((sentence) => {
      byId.set(byId.size + 1, { text: sentence.text, file: passage.file, line: sentence.line });
      return `[${byId.size}] ${sentence.text}`;
    });
    return untrusted(passage.file, `${headingsOf(passage)}${lines.join('\n')}`);
  });
  return { text, byId };
}

/** Formats quotes with one id per quote, without duplicates. */
export function showQuotes(quotes: readonly Quote[]): Shown<Quote> {
  const byPlace = new Map(quotes.map((quote) => [`${locatorOf(quote)} ${quote.text}`, quote]));
  const byId = new Map([...byPlace.values()].map((quote, index) => [index + 1, quote]));
  const shown = [...byId].map(([id, quote]) => untrusted(locatorOf(quote), `[${id}] ${quote.text}`));
  return { text: shown.join('\n'), byId };
}

function headingsOf({ headings }: Candidate): string {
  return headings.length === 0 ? '' : `${headings.join(' > ')}\n`;
}

/** Joins the texts of as many passages as fit into a prompt, at least one. */
function fitting(passages: readonly Candidate[], textOf: (passage: Candidate) => string): string {
  const texts: string[] = [];
  let characters = 0;
  for (const passage of passages) {
    const size = passage.sentences.reduce((sum, { text }) => sum + text.length, 0);
    if (texts.length > 0 && characters + size > CHARACTERS_MAXIMUM) break;
    characters += size;
    texts.push(textOf(passage));
  }
  return texts.join('\n');
}
