/** Lists the fields in which two JSON values differ, and tells texts from numbers, booleans, choices and ids. */
import { isRecord } from '../../../core/values/json';
import { formatValue } from '../core/format-change';

/** The keys and list positions that lead to a value. The first key is the name of a tool, or `output`. */
export type FieldPath = readonly (string | number)[];

/** `facts`: a number in the text was replaced, or its addresses differ. `presence`: the text was added or left out. */
export type TextChange = 'wording' | 'facts' | 'presence';

export interface ChangedField {
  readonly path: FieldPath;
  readonly before: unknown;
  readonly after: unknown;
  /** Absent for a number, a boolean, a choice or an id. */
  readonly text?: TextChange;
}

const ID_NAME =
  /(?:^|[^a-z])(?:id|uuid|guid|key|sku|iban|slug|token|path|file_?name|url|uri|account|recipient)s?$|^(?:(?:reply_|send_|forward_)?to|cc|bcc)$/;
const WORD = /^\p{P}*\p{L}[\p{L}\p{M}'’]*\p{P}*$/u;
/** Matches a sentence in a script that has no spaces between words. */
const UNSPACED = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}ー]{6}|[。、，！？]/u;
const ADDRESS = /.@.|:\/\//;
const LAST_MAILBOX = /<[^<>@\s]+@[^<>@\s]+>\s*$/;
const NUMBER = /(?:(?<![\p{L}\d])-)?\d+(?:[.,]\d+)*/gu;

/** Returns the name of a field without list positions, such as `order.items.price`. */
export function nameField(path: FieldPath): string {
  return path.filter((key) => typeof key === 'string').join('.');
}

/** `fixedFields`: the fields that their schema limits to choices or to a format. */
export function listChangedFields(
  before: unknown,
  after: unknown,
  path: FieldPath,
  fixedFields: readonly string[],
): ChangedField[] {
  if (formatValue(before) === formatValue(after)) return [];
  if (Array.isArray(before) && Array.isArray(after) && before.length === after.length)
    return before.flatMap((item, index) =>
      listChangedFields(item, after[index], [...path, index], fixedFields),
    );
  if (isRecord(before) && isRecord(after)) {
    const [old, now] = [new Map(Object.entries(before)), new Map(Object.entries(after))];
    return [...new Set([...old.keys(), ...now.keys()])]
      .sort()
      .flatMap((key) => listChangedFields(old.get(key), now.get(key), [...path, key], fixedFields));
  }
  const text = mayHoldText(path, fixedFields) ? classifyText(before, after) : undefined;
  return [{ path, before, after, ...(text && { text }) }];
}

/** Returns the fields of `value` that hold no list or object. */
export function listLeaves(value: unknown, path: FieldPath): { path: FieldPath; value: unknown }[] {
  if (Array.isArray(value)) return value.flatMap((item, index) => listLeaves(item, [...path, index]));
  if (!isRecord(value)) return [{ path, value }];
  return Object.entries(value).flatMap(([key, item]) => listLeaves(item, [...path, key]));
}

export function mayHoldText(path: FieldPath, fixedFields: readonly string[]): boolean {
  return !hasIdName(path) && !fixedFields.includes(nameField(path));
}

export function hasIdName(path: FieldPath): boolean {
  const key = path.slice(1).findLast((one) => typeof one === 'string') ?? '';
  return ID_NAME.test(key.replace(/(?<=[a-z])[A-Z]/g, '_$&').toLowerCase());
}

/** Returns false for strings such as `approved`, `A-1001`, `40 EUR` and `Ada King <ada@example.com>`. */
export function isText(value: unknown): boolean {
  if (typeof value !== 'string' || isRecipientList(value)) return false;
  const tokens = value.trim().split(/\s+/);
  const words = tokens.filter((token) => WORD.test(token));
  if (words.length > 1 || UNSPACED.test(value)) return true;
  return words.some((word) => word !== word.toUpperCase() && (tokens.length > 1 || /[.!?]$/.test(word)));
}

/** Returns true for a single word, and for a value that is empty or absent. */
export function isAtMostWord(value: unknown): boolean {
  return (value ?? '') === '' || (typeof value === 'string' && WORD.test(value));
}

function isRecipientList(value: string): boolean {
  return LAST_MAILBOX.test(value) && !/(?:^|\s)\p{Ll}/u.test(value);
}

/** Returns a text, or a list of texts with one per line. */
export function joinText(value: unknown): string {
  return [value ?? []].flat().map(String).join('\n');
}

/** Returns the numbers and addresses that only `before` has, and those that only `after` has. */
export function listReplacedFacts(before: unknown, after: unknown): [string[], string[]] {
  const [old, now] = [listFacts(joinText(before)), listFacts(joinText(after))];
  return [[...old].filter((fact) => !now.has(fact)), [...now].filter((fact) => !old.has(fact))];
}

function listFacts(text: string): Set<string> {
  const facts = text.split(/[\s"'<>()]+/).flatMap((token) => {
    if (ADDRESS.test(token)) return [token.replace(/[.,;:!?]$/, '')];
    return (token.match(NUMBER) ?? []).map((number) => number.replace(/,(?=\d{3}\b)|\.00?$/g, ''));
  });
  return new Set(facts);
}

function classifyText(before: unknown, after: unknown): TextChange | undefined {
  const sides = [before, after].map((side) => [side ?? []].flat().filter((item) => item !== ''));
  const items = sides.flat();
  const isWords = (item: unknown): boolean => isText(item) || (typeof item === 'string' && WORD.test(item));
  if (!items.some(isText) || !items.every(isWords)) return undefined;
  if (sides.some(({ length }) => length === 0)) return 'presence';
  if (Array.isArray(before) !== Array.isArray(after)) return undefined;
  const facts = listReplacedFacts(before, after);
  const hasOtherAddress = facts.flat().some((fact) => ADDRESS.test(fact));
  return hasOtherAddress || facts.every(({ length }) => length > 0) ? 'facts' : 'wording';
}
