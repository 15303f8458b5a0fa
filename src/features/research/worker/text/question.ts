import { NEGATION } from './negation';
import { stem } from './stem';
import { isStopWord } from './stop-words';
import { termsOfWord, words } from './words';

/** A concept in a question. Any of its `terms` counts as a mention. */
export interface Concept {
  /** The word in the question. */
  readonly label: string;
  readonly terms: readonly string[];
  /**
   * Weight of the concept: 1, or less for the person who acts, such as `the on-call engineer` in
   * `When should the on-call engineer ...`.
   */
  readonly weight: number;
}

/** Kind of answer that the question word asks for. */
export type AnswerKind = 'time' | 'number' | 'person' | 'any';

/** A part of a question that can be answered separately. */
export interface QuestionPart {
  readonly text: string;
  /** Indexes of the question's concepts. */
  readonly concepts: readonly number[];
  readonly answer: AnswerKind;
  /**
   * Question word in lower case, such as `when`. Only words that are also common in headings are included.
   */
  readonly asks: string | undefined;
  /** True if the question contains a negation. */
  readonly negated: boolean;
  /** True if the part makes sense only with the other parts, such as `and who approves it`. */
  readonly leansOnOthers: boolean;
}

export interface Question {
  readonly text: string;
  readonly concepts: readonly Concept[];
  readonly parts: readonly QuestionPart[];
}

const ASKING =
  'who|whom|whose|what|when|where|which|why|how|is|are|do|does|did|can|could|should|must|may|will|would';
const PART_END = new RegExp(
  `[?;？；]+\\s*|(?<=(?:什么|什麼|多少|多久|[谁誰哪几幾])[^，]{0,12})，|(?<=すか)[、。]|[,.]?\\s+(?:and|or|but)\\s+(?=(?:(?:at|by|for|from|in|on|to|with)\\s+)?(?:${ASKING})\\b)|,\\s+(?=(?:${ASKING})\\b)`,
  'iu',
);
/**
 * Question words that are common in headings. `how` alone is too vague: a section `How to ...` does not
 * answer `How long`.
 */
const ASKS = /\b(?:when|where|who|why|how (?:long|many|much|often|to))\b/i;
const PRONOUN = /\b(?:it|its|they|them|this|that|these|those|he|she|so|there)\b/i;
/** Matches the person who acts: up to three words after the verb, ending with a role. */
const ACTOR =
  /\b(?:should|must|may|might|can|could|shall|will|would|do|does|did|has|have)\s+(?:(?:the|a|an|any|our|my|your)\s+)?((?:[\p{L}-]+\s+){0,2}?(?:engineers?|developers?|managers?|operators?|administrators?|admins?|teams?|leads?|commanders?|employees?|colleagues?|members?|people|person|users?|owners?|staff))\b/iu;
/** Question phrases whose parts would otherwise count as concepts, such as `time` in `how much time`. */
const QUESTION_PHRASE =
  /多[长長少][时時][间間]|多少[钱錢]|[什甚][么麼](?:[时時][间間]|地方)|何[日時年]間|กี่โมง/gu;
const ACTOR_WEIGHT = 0.35;
const PARTS_MAXIMUM = 6;
const CONCEPTS_MAXIMUM = 32;

/**
 * Splits a question into parts at its question words, and extracts its concepts, which are all words except
 * stop words. Two neighbouring words also match as one word, so `fail over` finds `failover`.
 */
export function parseQuestion(text: string): Question {
  const concepts: Concept[] = [];
  const pieces = text.replace(/\s+/g, ' ').trim().split(PART_END);
  const texts = pieces
    .map((piece) => piece.replace(/[\s.,:!]+$/, ''))
    .filter((piece) => /[\p{L}\p{N}]/u.test(piece));
  const kept = texts.slice(0, PARTS_MAXIMUM - 1);
  if (texts.length >= PARTS_MAXIMUM) kept.push(texts.slice(PARTS_MAXIMUM - 1).join(', '));
  const drafts = kept.map((part) => ({ text: part, concepts: addConcepts(part, concepts) }));
  const parts = drafts.map((draft, index) => ({
    ...draft,
    answer: answerKind(draft.text),
    asks: ASKS.exec(draft.text)?.[0].toLowerCase(),
    negated: NEGATION.test(draft.text),
    leansOnOthers: index > 0 && (PRONOUN.test(draft.text) || draft.concepts.length <= 1),
  }));
  return { text: text.trim(), concepts, parts: parts.filter((part) => part.concepts.length > 0) };
}

function addConcepts(part: string, concepts: Concept[]): number[] {
  const found = words(part.replace(QUESTION_PHRASE, (phrase) => ' '.repeat(phrase.length)));
  const actor = actorOf(part);
  const indexes = new Set<number>();
  found.forEach((word, at) => {
    if (isStopWord(word.text) || concepts.length >= CONCEPTS_MAXIMUM) return;
    const own = termsOfWord(word.text);
    const known = concepts.findIndex((concept) => concept.terms[0] === own[0]);
    if (known >= 0) {
      indexes.add(known);
      return;
    }
    const joined = [joinedTerm(found, at - 1, part), joinedTerm(found, at, part)];
    const terms = [...own, ...joined.filter((term) => term !== undefined)];
    const weight = word.from >= actor.from && word.to <= actor.to ? ACTOR_WEIGHT : 1;
    indexes.add(
      concepts.push({ label: part.slice(word.from, word.to), terms: [...new Set(terms)], weight }) - 1,
    );
  });
  return [...indexes];
}

/** Returns the position of the person who acts, or an empty range. */
function actorOf(part: string): { from: number; to: number } {
  const match = ACTOR.exec(part);
  if (match === null) return { from: 0, to: 0 };
  const to = match.index + match[0].length;
  return { from: to - (match[1]?.length ?? 0), to };
}

/** Returns the word at `at` joined with the next one. */
function joinedTerm(found: ReturnType<typeof words>, at: number, text: string): string | undefined {
  const left = found[at];
  const right = found[at + 1];
  if (left === undefined || right === undefined || right.from - left.to !== 1) return undefined;
  if (left.text.length < 2 || right.text.length < 2) return undefined;
  return /[ \u2010\u2011-]/.test(text[left.to] ?? '') ? stem(left.text + right.text) : undefined;
}

function answerKind(part: string): AnswerKind {
  if (/\bhow (?:often|long|many|much|old|soon|far|fast|quickly|large|big)\b/i.test(part)) return 'number';
  if (/\b(?:what|which) (?:number|amount|limit|percentage|share|size|port|version)\b/i.test(part))
    return 'number';
  if (/\bwhen\b/i.test(part)) return 'time';
  return /\bwho(?:m|se)?\b/i.test(part) ? 'person' : 'any';
}
