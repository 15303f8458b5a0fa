/** A value that `JSON.stringify` silently replaces, and what to use instead. */
export interface Loss {
  readonly is: string;
  readonly instead: string;
}

/** Classes whose objects `JSON.stringify` writes as `{}`, and what to use instead. */
const INSTEAD: Readonly<Record<string, string>> = {
  Map: 'an object or a list',
  Set: 'a list',
  Error: 'its message',
  Promise: '`await` for its value',
  RegExp: 'its source',
  ArrayBuffer: 'a text',
  Blob: '`storeFile`',
  File: '`storeFile`',
};

/**
 * Returns `value` as JSON. Throws TypeError with the path if JSON would silently replace a part of the value,
 * such as a Map with {} or NaN with null. Fields that are undefined or functions are left out, as usual.
 * Returns undefined if `value` is undefined.
 */
export function strictJson(value: unknown): string | undefined {
  const parents: { readonly value: unknown; readonly path: string }[] = [];
  return JSON.stringify(value, function (this: unknown, key: string, item: unknown) {
    while (parents.length > 0 && parents.at(-1)?.value !== this) parents.pop();
    const isInList = Array.isArray(this);
    const path = pathTo(parents.at(-1)?.path, key, isInList);
    const loss = lossOf(item, isInList);
    if (loss !== undefined) {
      const where = path === '' ? 'it' : path;
      throw new TypeError(`${where} ${formatLoss(loss)}`);
    }
    if (typeof item === 'object' && item !== null) parents.push({ value: item, path });
    return item;
  });
}

function pathTo(parent: string | undefined, key: string, isInList: boolean): string {
  if (parent === undefined) return '';
  if (isInList) return `${parent}[${key}]`;
  return parent === '' ? key : `${parent}.${key}`;
}

/** Returns the problem as a text that follows the name of the value. */
export function formatLoss({ is, instead }: Loss): string {
  return `is ${is}, which JSON cannot hold: use ${instead}`;
}

/** Returns what JSON would silently replace `item` with, or undefined if JSON can represent `item`. */
export function lossOf(item: unknown, isInList: boolean): Loss | undefined {
  if (typeof item === 'number') {
    return Number.isFinite(item) ? undefined : { is: String(item), instead: 'null' };
  }
  if (isInList && (item === undefined || typeof item === 'function')) {
    return { is: item === undefined ? 'undefined' : 'a function', instead: 'null' };
  }
  if (typeof item !== 'object' || item === null) return undefined;
  const name = Object.prototype.toString.call(item).slice('[object '.length, -1);
  const instead = Object.hasOwn(INSTEAD, name) ? INSTEAD[name] : undefined;
  return instead === undefined
    ? undefined
    : { is: /^[AEIOU]/.test(name) ? `an ${name}` : `a ${name}`, instead };
}
