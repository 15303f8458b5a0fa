import { Buffer } from 'node:buffer';
import { type Hash, createHash, randomUUID } from 'node:crypto';
import { canonicalJson, isRecord } from '../core/values/json';

/**
 * Returns the SHA-256 of `canonicalJson(value)` in hexadecimal. Byte arrays are hashed in pieces: as JSON they
 * have one field per byte, which would block the process for seconds per megabyte.
 */
export function hashJson(value: unknown): string {
  const arrays: Uint8Array[] = [];
  const mark = randomUUID();
  const marked = (item: unknown): unknown => {
    if (item instanceof Uint8Array) return `${mark}:${arrays.push(item) - 1}`;
    if (Array.isArray(item)) return item.map(marked);
    if (!isRecord(item) || 'toJSON' in item) return item;
    return Object.fromEntries(Object.entries(item).map(([name, field]) => [name, marked(field)]));
  };
  const json = canonicalJson(hasBytes(value) ? marked(value) : value);
  const hash = createHash('sha256');
  if (arrays.length === 0) return hash.update(json).digest('hex');
  for (const [index, piece] of json.split(new RegExp(`"${mark}:(\\d+)"`)).entries()) {
    if (index % 2 === 0) hash.update(piece);
    else addBytes(hash, arrays[Number(piece)] as Uint8Array);
  }
  return hash.digest('hex');
}

function hasBytes(value: unknown, seen: Set<unknown> = new Set()): boolean {
  if (value instanceof Uint8Array) return true;
  if (typeof value !== 'object' || value === null || seen.has(value)) return false;
  seen.add(value);
  return Object.values(value).some((item) => hasBytes(item, seen));
}

const PIECE_BYTES = 64 * 1024;
/** Maximum length of `,"index":byte`. */
const FIELD_BYTES = 32;
const [COMMA, QUOTE, COLON, ZERO] = [0x2c, 0x22, 0x3a, 0x30];

/** Hashes `{"data":[7,8],"type":"Buffer"}` for a Buffer, and `{"0":7,"1":8}` for other byte arrays. */
function addBytes(hash: Hash, bytes: Uint8Array): void {
  const isBuffer = Buffer.isBuffer(bytes);
  const piece = new Uint8Array(PIECE_BYTES + FIELD_BYTES);
  let at = 0;
  hash.update(isBuffer ? '{"data":[' : '{');
  for (let index = 0; index < bytes.length; index += 1) {
    if (index > 0) piece[at++] = COMMA;
    if (!isBuffer) {
      piece[at++] = QUOTE;
      at = writeNumber(piece, at, index);
      piece[at++] = QUOTE;
      piece[at++] = COLON;
    }
    at = writeNumber(piece, at, bytes[index] ?? 0);
    if (at < PIECE_BYTES) continue;
    hash.update(piece.subarray(0, at));
    at = 0;
  }
  hash.update(piece.subarray(0, at)).update(isBuffer ? '],"type":"Buffer"}' : '}');
}

/** Writes the decimal digits of `value`, and returns the position after them. */
function writeNumber(piece: Uint8Array, start: number, value: number): number {
  let end = start + 1;
  for (let limit = 10; limit <= value; limit *= 10) end += 1;
  for (let at = end - 1, rest = value; at >= start; at -= 1, rest = (rest / 10) | 0) {
    piece[at] = ZERO + (rest % 10);
  }
  return end;
}
