import type { Note } from '../documents/document';
import { byCodeUnit } from '../../../../core/values/by-code-unit';
import { findClash, statement } from '../text/clash';
import { chooseDiverse } from '../text/maximal-marginal-relevance';
import { type Question, type QuestionPart, parseQuestion } from '../text/question';
import { partWeights } from '../text/part-weights';
import { type PassageStatistics, sumStatistics } from '../text/rank';
import { similarity } from '../text/vectors';
import { choosePassages } from './choose-passages';
import { type Difference, type Quote, findDifferences, byLocation, quoteOf } from './find-differences';
import { type Candidate, byPlace } from './candidate';
import { NOTES_MAXIMUM, type ShardFindings } from './find-passages';
import { type WeighedSentence, termRarity, weighSentences } from './weigh-sentences';

/** A sentence that answers a part of the question, with similar sentences from other files. */
export interface Finding extends Quote {
  /** Index of the part of the question. */
  readonly part: number;
  readonly support: Quote[];
}

/** A part of the question that no source answers. */
export interface Gap {
  readonly part: string;
  /** Words of this part that no source contains. Empty if sources contain all words, but not together. */
  readonly missing: string[];
  /** Sentences that best match the other words. Absent if there are none. */
  readonly closest?: Quote[] | undefined;
}

/** Result of comparing the sources on a question. */
export interface Analysis {
  readonly parts: string[];
  /** Sorted by part, the most relevant first. */
  readonly findings: Finding[];
  readonly differences: Difference[];
  readonly gaps: Gap[];
  /** Words of the answered parts that no source contains. */
  readonly unmatched?: string[] | undefined;
  readonly filesRead: number;
  readonly notes: Note[];
  readonly otherFormats: Record<string, number>;
}

const FINDINGS_MAXIMUM = 9;
const FINDINGS_A_PART = 6;
const RELEVANCE_FLOOR = 0.35;
const COVERS_MINIMUM = 0.34;
/** Minimum coverage of a part of the question. Below it, the part is a gap. */
const ANSWERED_MINIMUM = 0.5;
const CLOSEST_MAXIMUM = 3;
const CLOSEST_COVERS_MINIMUM = 0.65;
const SUPPORT_LIKENESS = 0.38;
const SUPPORT_MAXIMUM = 2;
const DIFFERENCE_FLOOR = 0.25;

/**
 * Combines the findings of all shards. `statistics` are those that the shards used for ranking. With them,
 * the result does not depend on the number of shards. Default: the sum over the shards.
 */
export function analyse(request: {
  readonly question: string;
  readonly shards: readonly ShardFindings[];
  readonly statistics?: PassageStatistics | undefined;
}): Analysis {
  const question = parseQuestion(request.question);
  const sum = sumStatistics(
    request.shards.map((shard) => shard.statistics),
    question.concepts.length,
  );
  const given = request.statistics;
  const statistics = given?.containing.length === question.concepts.length ? given : sum;
  const candidates = request.shards.flatMap((shard) => shard.candidates);
  const chosen = question.parts.map((part) => choosePassages(part, question, candidates, statistics));
  const rarityOf = termRarity(distinct(chosen.flat().map((one) => one.candidate)));
  const weighed = question.parts.map((part, index) => {
    // The weight of the topic must not hide that another word is missing.
    const about = missingWords(part, question, sum).length > 0 ? [] : statistics.about;
    const weights = partWeights(part, question, { ...statistics, about });
    return weighSentences({ part, question, weights, rarityOf }, chosen[index] ?? []);
  });
  const answered = question.parts.map((_, index) => isAnswered(weighed[index] ?? []));
  const relevant = weighed.map((sentences, index) => (answered[index] === true ? relevantOf(sentences) : []));
  return {
    parts: question.parts.map((part) => part.text),
    findings: chooseFindings(relevant, rarityOf),
    differences: findDifferences(strongest(relevant.flat()), rarityOf),
    gaps: question.parts.flatMap((part, index) => {
      if (answered[index] === true) return [];
      const closest = closestTo(part, withoutMissing(question, sum), candidates, statistics);
      return [
        {
          part: part.text,
          missing: missingWords(part, question, sum),
          ...(closest.length > 0 ? { closest } : {}),
        },
      ];
    }),
    unmatched: question.parts.flatMap((part, index) =>
      answered[index] === true ? missingWords(part, question, sum) : [],
    ),
    filesRead: request.shards.reduce((count, shard) => count + shard.filesRead, 0),
    notes: sumNotes(request.shards),
    otherFormats: sumFormats(request.shards),
  };
}

function isAnswered(sentences: readonly WeighedSentence[]): boolean {
  return sentences.some((sentence) => sentence.relevance > 0 && sentence.covers >= ANSWERED_MINIMUM);
}

function relevantOf(sentences: readonly WeighedSentence[]): WeighedSentence[] {
  const best = Math.max(0, ...sentences.map((sentence) => sentence.relevance));
  return sentences
    .filter((sentence) => sentence.covers >= COVERS_MINIMUM && sentence.relevance >= DIFFERENCE_FLOOR * best)
    .map((sentence) => ({ ...sentence, relevance: sentence.relevance / best }));
}

function chooseFindings(
  parts: readonly (readonly WeighedSentence[])[],
  rarityOf: (term: string) => number,
): Finding[] {
  const answered = parts.filter((sentences) => sentences.length > 0).length;
  const each = Math.min(FINDINGS_A_PART, Math.ceil(FINDINGS_MAXIMUM / Math.max(1, answered)));
  const all = distinctSentences(parts.flat());
  const strongestIn = new Map(all.map((sentence) => [keyOf(sentence), sentence.relevance]));
  const used = new Set<string>();
  return parts.flatMap((sentences, part) => {
    const open = sentences.filter((sentence) => {
      return !used.has(keyOf(sentence)) && sentence.relevance === strongestIn.get(keyOf(sentence));
    });
    return chooseDiverse(open, each, RELEVANCE_FLOOR).flatMap((index) => {
      const sentence = open[index];
      if (sentence === undefined || used.has(keyOf(sentence))) return [];
      const support = supportOf(sentence, all, used, rarityOf);
      for (const one of [sentence, ...support]) used.add(keyOf(one));
      return [{ part, ...quoteOf(sentence), support: support.map(quoteOf) }];
    });
  });
}

/** Returns similar sentences of other files, one per file, the most similar first. */
function supportOf(
  finding: WeighedSentence,
  all: readonly WeighedSentence[],
  used: ReadonlySet<string>,
  rarityOf: (term: string) => number,
): WeighedSentence[] {
  const own = statement(finding.text, finding.heading, rarityOf);
  const alike = all
    .filter((other) => other.file !== finding.file && !used.has(keyOf(other)))
    .map((other) => ({ other, likeness: similarity(finding.vector, other.vector) }))
    .filter(({ other, likeness }) => {
      if (likeness < SUPPORT_LIKENESS) return false;
      return findClash(own, statement(other.text, other.heading, rarityOf)) === undefined;
    })
    .sort((left, right) => right.likeness - left.likeness || byLocation(left.other, right.other));
  const files = new Set<string>();
  const kept = alike.filter(({ other }) => !files.has(other.file) && files.add(other.file));
  return kept.slice(0, SUPPORT_MAXIMUM).map((one) => one.other);
}

/** Removes duplicates and keeps the highest relevance of each sentence. */
function strongest(sentences: readonly WeighedSentence[]): WeighedSentence[] {
  const byKey = new Map<string, WeighedSentence>();
  for (const sentence of sentences) {
    const known = byKey.get(keyOf(sentence));
    if (known === undefined || known.relevance < sentence.relevance) byKey.set(keyOf(sentence), sentence);
  }
  return [...byKey.values()];
}

function distinctSentences(sentences: readonly WeighedSentence[]): WeighedSentence[] {
  return strongest(sentences).sort(byLocation);
}

function keyOf(quote: Quote): string {
  return `${quote.file}\n${quote.line}\n${quote.text}`;
}

function missingWords(part: QuestionPart, question: Question, { containing }: PassageStatistics): string[] {
  const missing = part.concepts.filter((concept) => (containing[concept] ?? 0) === 0);
  return missing.map((concept) => question.concepts[concept]?.label ?? '');
}

/** Sets the weight of concepts that no source mentions to 0. */
function withoutMissing(question: Question, { containing }: PassageStatistics): Question {
  const concepts = question.concepts.map((one, at) => (containing[at] === 0 ? { ...one, weight: 0 } : one));
  return { ...question, concepts };
}

/** Returns the best sentences for a part that lacks some of its concepts, but at most half of them. */
function closestTo(
  part: QuestionPart,
  question: Question,
  candidates: readonly Candidate[],
  statistics: PassageStatistics,
): Quote[] {
  const missing = part.concepts.filter((concept) => question.concepts[concept]?.weight === 0).length;
  if (missing === 0 || missing > part.concepts.length / 2) return [];
  const chosen = choosePassages(part, question, candidates, statistics);
  const rarityOf = termRarity(chosen.map((one) => one.candidate));
  const weights = partWeights(part, question, statistics);
  const close = weighSentences({ part, question, weights, rarityOf }, chosen).filter(
    (one) => one.covers >= CLOSEST_COVERS_MINIMUM,
  );
  return chooseDiverse(close, CLOSEST_MAXIMUM, RELEVANCE_FLOOR)
    .flatMap((index) => close[index] ?? [])
    .map(quoteOf);
}

function distinct(candidates: readonly Candidate[]): Candidate[] {
  return [...new Set(candidates)].sort(byPlace);
}

/** Returns the first notes of all shards, and a note with the number of further ones. */
function sumNotes(shards: readonly ShardFindings[]): Note[] {
  const notes = shards
    .flatMap((shard) => shard.notes)
    .sort((left, right) => byCodeUnit(left.file, right.file));
  const omitted = shards.reduce((count, shard) => count + shard.notesOmitted, 0);
  const more = omitted + Math.max(0, notes.length - NOTES_MAXIMUM);
  const rest = { file: '.', problem: `${more} more files have notes like these` };
  return [...notes.slice(0, NOTES_MAXIMUM), ...(more > 0 ? [rest] : [])];
}

function sumFormats(shards: readonly ShardFindings[]): Record<string, number> {
  const sums = new Map<string, number>();
  for (const shard of shards) {
    for (const [format, count] of Object.entries(shard.otherFormats))
      sums.set(format, (sums.get(format) ?? 0) + count);
  }
  return Object.fromEntries([...sums].sort(([left], [right]) => byCodeUnit(left, right)));
}
