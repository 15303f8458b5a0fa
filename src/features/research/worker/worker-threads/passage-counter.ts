import type { IndexedDocument } from '../documents/indexed-document';
import { ConceptCounter } from '../text/concept-counter';
import type { Question } from '../text/question';
import { type RankedText, sumStatistics } from '../text/rank';

const HEADING_WEIGHT = 2;
const TITLE_WEIGHT = 1;
const PATH_WEIGHT = 1.5;
/** Maximum length of a document that is about a concept with only one mention. */
const NOTE_WORDS = 30;

/**
 * Counter of the last question. It caches the concepts of each word, so all shards that this thread reads for
 * a question share it.
 */
let last: { readonly text: string; readonly counter: ConceptCounter } | undefined;

/** Counts how often passages mention each concept of a question. */
export class PassageCounter {
  private readonly counter: ConceptCounter;

  constructor(question: Question) {
    if (last?.text !== question.text)
      last = { text: question.text, counter: new ConceptCounter(question.concepts) };
    this.counter = last.counter;
  }

  /** Returns the counts for each passage of a document, in order. */
  count(file: string, { vocabulary, tokens, spans }: IndexedDocument): RankedText[] {
    const inPath = this.counter.count(file.replace(/[/_.-]+/g, ' ')).counts;
    const countIn = this.counter.countTokens(vocabulary, tokens);
    return spans.map((span) => {
      const heading = countIn(span.heading, span.title);
      const title = countIn(span.title, span.end);
      const counts = countIn(span.from, span.heading).map((count, index) => {
        const around = HEADING_WEIGHT * (heading[index] ?? 0) + TITLE_WEIGHT * (title[index] ?? 0);
        return count + around + PATH_WEIGHT * (inPath[index] ?? 0);
      });
      return { counts, words: span.heading - span.from };
    });
  }
}

/** Collects the ranking statistics of passages. */
export class StatisticsCounter {
  private total: ReturnType<typeof sumStatistics>;

  constructor(private readonly question: Question) {
    this.total = sumStatistics([], question.concepts.length);
  }

  /** Adds the passages of one document. */
  add(passages: readonly RankedText[]): void {
    const mentions = this.question.concepts.map((_, concept) =>
      passages.map(({ counts }) => counts[concept] ?? 0).filter((count) => count > 0),
    );
    const words = passages.reduce((sum, passage) => sum + passage.words, 0);
    const isAbout = (counts: readonly number[]): boolean =>
      counts.length > passages.length / 2 &&
      (words <= NOTE_WORDS || counts.length > 1 || counts.some((count) => count > 1));
    const added = {
      passages: passages.length,
      words,
      containing: mentions.map((counts) => counts.length),
      documents: mentions.map((counts) => Number(counts.length > 0)),
      about: mentions.map((counts) => Number(isAbout(counts))),
    };
    this.total = sumStatistics([this.total, added], mentions.length);
  }

  sum(): ReturnType<typeof sumStatistics> {
    return this.total;
  }
}
