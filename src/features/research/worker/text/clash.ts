import { NEGATION } from './negation';
import { type Quantity, quantities } from './quantities';
import { contentTerms } from './words';

/** Reason why two sentences seem to contradict each other. */
export interface Clash {
  readonly kind: 'number' | 'negation' | 'opposite';
  /** The words of the left and the right sentence that differ. */
  readonly left: string;
  readonly right: string;
  /** Similarity of the sentences' subjects, 0 to 1. */
  readonly likeness: number;
}

/** A sentence prepared for {@link findClash}. */
export interface Statement {
  readonly text: string;
  /** Terms of the sentence without its numbers, with their weights. */
  readonly subject: ReadonlyMap<string, number>;
  /** Terms of the headings above, which often complete the sentence. */
  readonly around: ReadonlySet<string>;
  readonly quantities: readonly Quantity[];
  readonly negated: boolean;
}

const NUMBER_LIKENESS = 0.42;
/**
 * Minimum similarity in the direction with the lower value. A longer sentence may contain much more than the
 * other one.
 */
const NUMBER_LIKENESS_BACK = 0.2;
const NUMBER_SHARED = 2;
const STATEMENT_LIKENESS = 0.65;
const OPPOSITE_SHARED = 2;
const DENIAL_SHARED = 3;
const HEADING_SHARE = 0.5;
const OPPOSITES = [
  'allow forbid',
  'allow prohibit',
  'permit forbid',
  'always never',
  'required optional',
  'mandatory optional',
  'enable disable',
  'enabled disabled',
  'increase decrease',
  'automatic manual',
  'automatically manually',
  'accept reject',
  'public private',
  'include exclude',
  'encrypted unencrypted',
  'before after',
  'synchronous asynchronous',
  'internal external',
  'daily weekly',
  'weekly monthly',
  'daily monthly',
  'monthly quarterly',
  'quarterly yearly',
  'monthly yearly',
  'monthly annually',
  'quarterly annually',
].map((pair) => pair.split(' ') as [string, string]);

/** Prepares a sentence. `weightOf` returns the weight of a term. */
export function statement(text: string, heading: string, weightOf: (term: string) => number): Statement {
  const found = quantities(text);
  let bare = text;
  for (const one of found)
    bare = bare.slice(0, one.from) + ' '.repeat(one.to - one.from) + bare.slice(one.to);
  return {
    text,
    subject: new Map(contentTerms(bare).map((term) => [term, weightOf(term)])),
    around: new Set(contentTerms(heading)),
    quantities: found,
    negated: NEGATION.test(bare.replace(/\bwithout\b/gi, '')),
  };
}

/**
 * Returns a contradiction between two sentences on the same subject: different numbers, a negation, or
 * opposite words. It compares words and not their meaning, so it is only a hint for the reader.
 */
export function findClash(left: Statement, right: Statement): Clash | undefined {
  const shared = [...left.subject.keys()].filter((term) => right.subject.has(term)).length;
  if (shared < NUMBER_SHARED) return undefined;
  const [there, back] = [likeness(left, right, HEADING_SHARE), likeness(right, left, HEADING_SHARE)];
  if (Math.max(there, back) >= NUMBER_LIKENESS && Math.min(there, back) >= NUMBER_LIKENESS_BACK) {
    const numbers = differentNumbers(left.quantities, right.quantities);
    if (numbers !== undefined) return { kind: 'number', ...numbers, likeness: Math.max(there, back) };
  }
  return opposite(left, right, shared) ?? denial(left, right, shared);
}

function opposite(left: Statement, right: Statement, shared: number): Clash | undefined {
  const found = oppositeWords(left.text, right.text);
  if (found === undefined || shared < OPPOSITE_SHARED) return undefined;
  const apart = new Set(contentTerms(`${found.left} ${found.right}`));
  const same = Math.min(likeness(left, right, 0, apart), likeness(right, left, 0, apart));
  return same >= STATEMENT_LIKENESS ? { kind: 'opposite', ...found, likeness: same } : undefined;
}

function denial(left: Statement, right: Statement, shared: number): Clash | undefined {
  if (left.negated === right.negated || shared < DENIAL_SHARED) return undefined;
  const same = Math.min(likeness(left, right, 0), likeness(right, left, 0));
  if (same < STATEMENT_LIKENESS) return undefined;
  return { kind: 'negation', left: negationOf(left), right: negationOf(right), likeness: same };
}

/**
 * Returns the weighted share of the terms in `one` that `other` contains. Terms that appear only in the
 * headings of `other` count in part.
 */
function likeness(
  one: Statement,
  other: Statement,
  headingShare: number,
  apart?: ReadonlySet<string>,
): number {
  let common = 0;
  let total = 0;
  for (const [term, weight] of one.subject) {
    if (apart?.has(term) === true) continue;
    total += weight;
    if (other.subject.has(term)) common += weight;
    else if (other.around.has(term)) common += weight * headingShare;
  }
  return total === 0 ? 0 : common / total;
}

/** Returns quantities of the same thing that have no value in common. */
function differentNumbers(
  left: readonly Quantity[],
  right: readonly Quantity[],
): { left: string; right: string } | undefined {
  for (const one of left) {
    const same = (other: Quantity): boolean => other.of.some((noun) => one.of.includes(noun));
    const here = left.filter(same);
    const there = right.filter(same);
    if (there.length === 0) continue;
    if (here.some((a) => there.some((b) => a.value === b.value))) continue;
    return { left: list(here), right: list(there) };
  }
  return undefined;
}

function list(all: readonly Quantity[]): string {
  return all.map((one) => one.text).join(', ');
}

function oppositeWords(left: string, right: string): { left: string; right: string } | undefined {
  const has = (text: string, word: string): boolean => new RegExp(`\\b${word}\\b`, 'i').test(text);
  for (const [one, other] of OPPOSITES) {
    if (has(left, one) && has(right, other) && !has(left, other) && !has(right, one))
      return { left: one, right: other };
    if (has(left, other) && has(right, one) && !has(left, one) && !has(right, other))
      return { left: other, right: one };
  }
  return undefined;
}

function negationOf(one: Statement): string {
  return one.negated ? (NEGATION.exec(one.text)?.[0].toLowerCase() ?? 'not') : 'without a negation';
}
