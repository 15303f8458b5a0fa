/**
 * Reads and writes large JSON values in parts. The event loop runs between the parts, so that a worker can
 * send its heartbeats.
 */
import { lossOf, formatLoss } from '../../core/values/strict-json';
import { Pauses } from '../pauses';

/** Size of a part in characters or bytes. It takes about 10 ms. */
const PART = 1024 * 1024;

/**
 * Returns the length of `value` if it is a string, or of the strings directly in it. This is a lower limit
 * for the size of its JSON that is fast to compute.
 */
export function textBytes(value: unknown): number {
  const texts = typeof value === 'object' && value !== null ? Object.values(value) : [value];
  return texts.reduce<number>((sum, text) => sum + (typeof text === 'string' ? text.length + 2 : 0), 0);
}

/**
 * Number of values that `JSON.stringify` writes in about 10 ms. 100 characters of text count as one value.
 */
const SMALL = 20_000;

/** True if `JSON.stringify` can write the value without blocking the event loop for long. */
export function isSmall(value: unknown): boolean {
  let left = SMALL;
  const open = [value];
  while (open.length > 0) {
    const item = open.pop();
    left -= typeof item === 'string' ? 1 + item.length / 100 : 1;
    if (typeof item === 'object' && item !== null) {
      const length = Array.isArray(item) ? item.length : ArrayBuffer.isView(item) ? item.byteLength : 0;
      if (length > left) return false;
      for (const inner of Object.values(item)) open.push(inner);
    }
    if (open.length > left) return false;
  }
  return true;
}

/**
 * Returns `value` as JSON in UTF-8, in the format of `strictJson`. If it has more than `maximum` bytes,
 * returns only a lower limit for its size. Throws TypeError if JSON cannot represent the value.
 */
export async function writeJson(value: unknown, maximum: number, size = PART): Promise<Buffer | number> {
  const pauses = new Pauses();
  const parts: Buffer[] = [];
  let bytes = 0;
  for (const text of jsonParts(value, size)) {
    const part = Buffer.from(text);
    parts.push(part);
    bytes += part.byteLength;
    if (bytes > maximum) return bytes;
    await pauses.pause();
  }
  return Buffer.concat(parts, bytes);
}

/** An array or object that is being written. */
interface Level {
  readonly of: object;
  /** Names of the fields. Absent for an array. */
  readonly fields?: readonly string[];
  readonly length: number;
  next: number;
  isEmpty: boolean;
  /** Number of array items to write at once. */
  batch: number;
}

const BATCH = 100;
/** Number of values to write at once. 100 characters of text count as one value. */
const BATCH_VALUES = 2000;

/**
 * Subtracts the number of values in `value` from `left`. The result is negative if there are more than
 * `left`, or if `value` may need special treatment, such as a `toJSON` method.
 */
function remaining(value: unknown, left: number): number {
  if (left < 0 || value === null || typeof value === 'boolean') return left - 1;
  if (typeof value === 'string') return left - 1 - value.length / 100;
  if (typeof value === 'number') return Number.isFinite(value) ? left - 1 : -1;
  if (typeof value !== 'object') return -1;
  let after = left - 1;
  if (Array.isArray(value)) {
    for (const item of value) {
      after = remaining(item, after);
      if (after < 0) return after;
    }
    return after;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if ((prototype !== Object.prototype && prototype !== null) || 'toJSON' in value) return -1;
  for (const item of Object.values(value)) {
    after = item === undefined ? after - 1 : remaining(item, after);
    if (after < 0) return after;
  }
  return after;
}

/** Wrapper objects such as `Object('text')`, which JSON represents as plain values. */
const BOXED = ['[object Number]', '[object String]', '[object Boolean]'];

function* jsonParts(root: unknown, size: number): Generator<string> {
  const levels: Level[] = [];
  const above = new Set<object>();
  let text = '';
  const fail = (is: string): never => {
    const path = levels.map(({ fields, next }) =>
      fields === undefined ? `[${next - 1}]` : `.${fields[next - 1]}`,
    );
    throw new TypeError(`${path.join('').replace(/^\./, '') || 'it'} ${is}`);
  };
  /** Returns the value that JSON contains for `value`, or undefined if JSON omits it. */
  const plain = (value: unknown, key: string, isInList: boolean): unknown => {
    if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
    if (typeof value === 'number' && Number.isFinite(value)) return value;
    const { toJSON } = (typeof value === 'number' ? {} : (value ?? {})) as { toJSON?: unknown };
    const given: unknown = typeof toJSON === 'function' ? toJSON.call(value, key) : value;
    const loss = lossOf(given, isInList);
    if (loss !== undefined) fail(formatLoss(loss));
    if (typeof given === 'bigint') fail('is a bigint, which JSON cannot hold: use a text');
    if (BOXED.includes(Object.prototype.toString.call(given))) return (given as object).valueOf();
    return typeof given === 'function' || typeof given === 'symbol' ? undefined : given;
  };
  const begin = (of: object): void => {
    if (above.has(of)) fail('contains itself, which JSON cannot represent');
    above.add(of);
    const isList = Array.isArray(of);
    const fields = isList ? {} : { fields: Object.keys(of) };
    const length = isList ? of.length : (fields.fields?.length ?? 0);
    levels.push({ of, ...fields, length, next: 0, isEmpty: true, batch: BATCH });
    text += isList ? '[' : '{';
  };
  const write = function* (value: unknown): Generator<string> {
    if (typeof value === 'number') text += String(value);
    else if (typeof value === 'object' && value !== null && remaining(value, most) < 0) begin(value);
    else if (typeof value !== 'string' || value.length <= size) text += JSON.stringify(value) ?? 'null';
    else {
      yield `${text}"`;
      for (const part of slices(value, size)) yield JSON.stringify(part).slice(1, -1);
      text = '"';
    }
  };
  const most = Math.min(BATCH_VALUES, size);
  const whole = plain(root, '', false);
  yield* write(whole);
  for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
    const { of, fields, length } = level;
    if (level.next === length) {
      text += fields === undefined ? ']' : '}';
      levels.pop();
      above.delete(of);
      continue;
    }
    const index = level.next;
    const items =
      fields === undefined && level.batch > 1 ? (of as unknown[]).slice(index, index + level.batch) : [];
    if (items.length > 0 && remaining(items, most) >= 0) {
      text += `${level.isEmpty ? '' : ','}${JSON.stringify(items).slice(1, -1)}`;
      level.isEmpty = false;
      level.next += items.length;
      if (text.length > size) {
        yield text;
        text = '';
      }
      continue;
    }
    level.batch = Math.floor(level.batch / 2);
    level.next += 1;
    const key = fields?.[index] ?? String(index);
    const value = plain((of as Record<string, unknown>)[key], key, fields === undefined);
    if (value === undefined && fields !== undefined) continue;
    if (!level.isEmpty) text += ',';
    level.isEmpty = false;
    if (fields !== undefined) text += `${JSON.stringify(key)}:`;
    yield* write(value);
    if (text.length > size) {
      yield text;
      text = '';
    }
  }
  yield text;
}

/** Splits `text` into parts without splitting a character. */
function* slices(text: string, size: number): Generator<string> {
  for (let from = 0; from < text.length;) {
    const last = text.charCodeAt(from + size - 1);
    const to = from + size + (last >= 0xd800 && last < 0xdc00 ? 1 : 0);
    yield text.slice(from, to);
    from = to;
  }
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
/** The `u` of an escape sequence such as `\\u001f`. */
const UNICODE = 0x75;
const LIST = 0x5b;
const LIST_END = 0x5d;
const OBJECT = 0x7b;
const OBJECT_END = 0x7d;
/** Number of bytes after which to check if a pause is due. */
const STRETCH = 64 * 1024;

/**
 * Parses JSON in UTF-8 without spaces between values, which is the format of `writeJson`. Throws SyntaxError.
 */
export function readJson(bytes: Uint8Array, size = PART): Promise<unknown> {
  const { buffer, byteOffset, byteLength } = bytes;
  return new JsonReader(Buffer.from(buffer, byteOffset, byteLength), size).read(0, byteLength);
}

/** Parses large JSON by calling `JSON.parse` for one small part after the other. */
class JsonReader {
  private readonly pauses = new Pauses();

  constructor(
    private readonly bytes: Buffer,
    private readonly size: number,
  ) {}

  async read(from: number, to: number): Promise<unknown> {
    await this.pauses.pause();
    const first = this.bytes[from];
    if (to - from <= this.size) return this.parse(from, to);
    if (first === QUOTE) return this.text(from, to);
    if (first === LIST) return this.list(from, to);
    return first === OBJECT ? this.object(from, to) : this.parse(from, to);
  }

  private parse(from: number, to: number, around: readonly [string, string] = ['', '']): unknown {
    return JSON.parse(`${around[0]}${this.bytes.toString('utf8', from, to)}${around[1]}`);
  }

  private async text(from: number, to: number): Promise<string> {
    let text = '';
    for (let begin = from + 1; begin < to - 1;) {
      let end = begin;
      while (end < to - 1 && (end - begin < this.size || isWithinCharacter(this.bytes[end]))) {
        if (this.bytes[end] !== BACKSLASH) end += 1;
        else end += this.bytes[end + 1] === UNICODE ? 6 : 2;
      }
      text += this.parse(begin, end, ['"', '"']) as string;
      begin = end;
      await this.pauses.pause();
    }
    return text;
  }

  private async list(from: number, to: number): Promise<unknown[]> {
    const list: unknown[] = [];
    await this.items(from, to, async (begin, end, isOne) => {
      if (isOne) list.push(await this.read(begin, end));
      else for (const item of this.parse(begin, end, ['[', ']']) as unknown[]) list.push(item);
    });
    return list;
  }

  private async object(from: number, to: number): Promise<Record<string, unknown>> {
    const object: Record<string, unknown> = {};
    const add = (name: string, value: unknown): void => {
      // Assigning to `__proto__` would not create a field.
      if (name !== '__proto__') object[name] = value;
      else
        Object.defineProperty(object, name, { value, enumerable: true, configurable: true, writable: true });
    };
    await this.items(from, to, async (begin, end, isOne) => {
      if (!isOne) {
        for (const [name, value] of Object.entries(this.parse(begin, end, ['{', '}']) as object))
          add(name, value);
        return;
      }
      const colon = this.endOfName(begin);
      if (this.bytes[colon] !== COLON) throw new SyntaxError(`Expected ":" at byte ${colon} of the JSON`);
      add(this.parse(begin, colon) as string, await this.read(colon + 1, end));
    });
    return object;
  }

  /** Calls `take` with the start and end of each large item. Small items are combined into one call. */
  private async items(
    from: number,
    to: number,
    take: (begin: number, end: number, isOne: boolean) => Promise<void>,
  ): Promise<void> {
    let begin = from + 1;
    let last = begin;
    let depth = 0;
    let look = begin + STRETCH;
    let isText = false;
    for (let at = begin; at < to; at += 1) {
      if (at > look) {
        await this.pauses.pause();
        look = at + STRETCH;
      }
      const byte = this.bytes[at];
      if (byte === QUOTE) isText = !isText;
      else if (isText) at += byte === BACKSLASH ? 1 : 0;
      else if (byte === LIST || byte === OBJECT) depth += 1;
      else if (depth > 0 && (byte === LIST_END || byte === OBJECT_END)) depth -= 1;
      else if (depth === 0 && (byte === COMMA || at === to - 1)) {
        if (at - begin > this.size) {
          if (last > begin) await take(begin, last - 1, false);
          await take(last, at, true);
          begin = at + 1;
        }
        last = at + 1;
      }
    }
    if (last > begin) await take(begin, last - 1, false);
  }

  /** Returns the index after the closing quote of the field name that starts at `from`. */
  private endOfName(from: number): number {
    let at = from + 1;
    while (at < this.bytes.length && this.bytes[at] !== QUOTE) at += this.bytes[at] === BACKSLASH ? 2 : 1;
    return at + 1;
  }
}

/** True for any byte of a UTF-8 character except the first. */
function isWithinCharacter(byte: number | undefined): boolean {
  return byte !== undefined && (byte & 0xc0) === 0x80;
}
