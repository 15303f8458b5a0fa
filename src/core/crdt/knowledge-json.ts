/** Converts knowledge to and from JSON for messages, checkpoints and files. */
import { type CadreError, inputInvalid } from '../errors/failures';
import { isRecord } from '../values/json';
import { type Authors, collectAuthors, removeAuthor, restoreAuthors } from './authors';
import { type CausalContext, covers, unionOf, without } from './causal-context';
import { isJson } from './collection';
import { type Knowledge, type Place, eachKey, noKnowledge } from './knowledge';
import type { StringMap } from './layered-map';
import { type Entries, type Sibling, byDot, valueOf } from './sibling';
import { CRDT_NAMES, CRDT_TYPES, type CrdtName, isCrdtName } from './types';

/** Maximum length of a field name in an error message, in characters. Keys may be long. */
const FIELD_MAXIMUM_LENGTH = 300;

/** Knowledge as JSON. `crdts` is grouped by kind, name and key. */
export interface KnowledgeJson {
  /** Includes the dots in `leftOut`, so that it has few gaps. */
  readonly context: ContextJson;
  readonly crdts: Readonly<
    Record<string, Readonly<Record<string, Readonly<Record<string, readonly Sibling[]>>>>>
  >;
  /** Absent if empty. It is empty if all operations arrived in order. */
  readonly replaced?: ContextJson;
  /** Absent if nothing is left out. */
  readonly leftOut?: ContextJson;
  readonly reach: Knowledge['reach'];
  /** The dots of the entries that each agent has written. Absent if no entry has an author. */
  readonly authors?: Readonly<Record<string, ContextJson>>;
}

/** Intervals by replica: `[from, to, from, to ...]`. */
export type ContextJson = Readonly<Record<string, readonly number[]>>;

/** Returns knowledge as JSON. Equal knowledge gives the same JSON, because the fields are sorted. */
export function encodeKnowledge(knowledge: Knowledge): KnowledgeJson {
  const { context, crdts, replaced, leftOut, reach } = knowledge;
  const authors = collectAuthors(knowledge);
  return {
    context: encodeContext(unionOf(context, leftOut)),
    crdts: sorted(crdts, (named) =>
      sorted(named, (entries: Entries) => sorted(entries, (siblings) => siblings.map(removeAuthor))),
    ),
    ...(replaced.size === 0 ? {} : { replaced: encodeContext(replaced) }),
    ...(leftOut.size === 0 ? {} : { leftOut: encodeContext(leftOut) }),
    reach,
    ...(authors.size === 0 ? {} : { authors: sorted(authors, encodeContext) }),
  };
}

export function encodeContext(context: CausalContext): ContextJson {
  return sorted(context, (intervals) => [...intervals]);
}

/** Reads knowledge from JSON. Throws InputInvalid. `what` is the field's name in the message. */
export function decodeKnowledge(json: unknown, what: string): Knowledge {
  if (!isRecord(json)) throw invalid(what, 'an object with knowledge', json);
  const { context, crdts, replaced = {}, leftOut = {}, reach, authors = {} } = json;
  if (reach !== 'keys' && reach !== 'all') throw invalid(`${what}.reach`, 'keys or all', reach);
  const left = decodeContext(leftOut, `${what}.leftOut`);
  const seen = without(decodeContext(context, `${what}.context`), left);
  const gone = without(decodeContext(replaced, `${what}.replaced`), seen);
  const knowledge: Knowledge = { ...noKnowledge(reach), context: seen, leftOut: left, replaced: gone };
  const written = decodeAuthors(authors, `${what}.authors`);
  for (const [type, named] of fields(crdts, `${what}.crdts`)) {
    if (!isCrdtName(type)) throw invalid(`${what}.crdts`, `one of ${CRDT_NAMES.join(', ')}`, type);
    for (const [name, keys] of fields(named, `${what}.crdts.${type}`)) {
      const entries = decodeEntries(keys, type, knowledge, `${what}.crdts.${type}.${name}`);
      if (entries.size === 0) continue;
      if (written.size > 0) restoreAuthors(entries, written);
      knowledge.crdts.set(type, knowledge.crdts.get(type) ?? new Map());
      knowledge.crdts.get(type)?.set(name, entries);
    }
  }
  return knowledge;
}

/** Reads a causal context from JSON. Throws InputInvalid. */
export function decodeContext(json: unknown, what: string): CausalContext {
  const context: CausalContext = new Map();
  for (const [replica, intervals] of fields(json, what)) {
    if (!areIntervals(intervals)) {
      throw invalid(
        `${what}.${replica}`,
        'pairs of whole numbers from 1, ascending, with gaps between',
        intervals,
      );
    }
    context.set(replica, [...intervals]);
  }
  return context;
}

/** Returns the kind and name of every CRDT in `knowledge`, sorted. */
export function places(knowledge: Knowledge): Place[] {
  const all = [...knowledge.crdts].flatMap(([type, named]) =>
    [...named.keys()].map((name) => ({ type, name })),
  );
  return all.sort((a, b) => (a.type < b.type || (a.type === b.type && a.name < b.name) ? -1 : 1));
}

export function countEntries(knowledge: Knowledge): number {
  let count = 0;
  for (const { siblings } of eachKey(knowledge)) if (siblings.length > 0) count += 1;
  return count;
}

/**
 * Reads the entries of a CRDT. Empty keys are only kept if `reach` is `keys`, because they then record
 * removals.
 */
function decodeEntries(json: unknown, type: CrdtName, { context, reach }: Knowledge, what: string): Entries {
  const entries: Entries = new Map();
  for (const [key, list] of fields(json, what)) {
    const siblings = decodeSiblings(list, context, `${what}.${key}`);
    const stranger = siblings.find((one) => CRDT_TYPES[type].stores?.(valueOf(one)) === false);
    if (stranger !== undefined)
      throw invalid(`${what}.${key}`, `a value that a ${type} can store`, valueOf(stranger));
    if (siblings.length > 0 || reach === 'keys') entries.set(key, siblings);
  }
  return entries;
}

function decodeAuthors(json: unknown, what: string): Authors {
  return new Map(
    fields(json, what).map(([author, dots]) => [author, decodeContext(dots, `${what}.${author}`)]),
  );
}

function decodeSiblings(json: unknown, context: CausalContext, what: string): readonly Sibling[] {
  if (!Array.isArray(json)) throw invalid(what, 'a list', json);
  const siblings = json.map((one: unknown) => {
    if (!isSibling(one)) throw invalid(what, '[replica, counter, ms, logical, value, term?]', one);
    if (!covers(context, one[0], one[1])) throw invalid(what, 'a write that the context contains', one);
    return one;
  });
  siblings.sort(byDot);
  const double = siblings.find((one, index) => index > 0 && byDot(siblings[index - 1] ?? one, one) === 0);
  if (double !== undefined) throw invalid(what, 'written only once', double);
  return siblings;
}

export function isSibling(json: unknown): json is Sibling {
  if (!Array.isArray(json) || json.length < 5 || json.length > 7) return false;
  const [replica, counter, ms, logical, value, term = 0, author = ''] = json as unknown[];
  return (
    typeof replica === 'string' &&
    isCounter(counter) &&
    isCount(ms, 0) &&
    isCount(logical, 0) &&
    isJson(value) &&
    isCount(term, 0) &&
    typeof author === 'string'
  );
}

function areIntervals(json: unknown): json is number[] {
  if (!Array.isArray(json) || json.length === 0 || json.length % 2 === 1) return false;
  return json.every((bound: unknown, index) => {
    const before = index === 0 ? -1 : (json[index - 1] as number);
    return isCounter(bound) && (index % 2 === 1 ? bound >= before : bound > before + 1);
  });
}

/** Limit for counters. It leaves room below 2^53, up to which whole numbers are exact. */
const COUNTER_MAXIMUM = 2 ** 50;

function isCounter(value: unknown): value is number {
  return isCount(value, 1) && value <= COUNTER_MAXIMUM;
}

function isCount(value: unknown, least: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= least;
}

function invalid(what: string, expected: string, got: unknown): CadreError {
  return inputInvalid(what.slice(0, FIELD_MAXIMUM_LENGTH), expected, got);
}

function fields(json: unknown, what: string): [string, unknown][] {
  if (!isRecord(json)) throw invalid(what, 'an object', json);
  return Object.entries(json);
}

/**
 * Returns a map as an object with sorted keys. `Object.fromEntries` treats a key like `__proto__` as ordinary
 * data.
 */
function sorted<Value, To>(
  map: Pick<StringMap<Value>, 'keys' | 'get'>,
  encode: (value: Value) => To,
): Record<string, To> {
  const keys = [...map.keys()].sort();
  return Object.fromEntries(keys.map((key) => [key, encode(map.get(key) as Value)]));
}
