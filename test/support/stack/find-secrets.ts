/** Searches stored data for texts, also inside encoded and compressed values. */
import { constants, inflateRawSync, inflateSync } from 'node:zlib';

/** A row, object, log or request, with its name. */
export interface Stored {
  readonly name: string;
  readonly content: Buffer;
}

/** The first occurrence of each secret that was found, with the text around it. */
export type Findings = Record<string, string>;

/** Levels of encodings. Four reach gzip in base64 in base64 in a hexadecimal column. */
const DEPTH = 4;
const HEX = /[\da-f]{32,}/g;
const BASE64 = /[\w+/-]{16,}/g;
const GZIP = Buffer.from([0x1f, 0x8b, 0x08]);
const GZIP_HEADER_BYTES = 10;
const ZLIB = 0x78;
const AROUND = 120;

/** Returns the findings by the keys of `secrets`. Throws if there is nothing to search. */
export async function findSecrets(
  items: AsyncIterable<Stored> | Iterable<Stored>,
  secrets: Readonly<Record<string, string>>,
): Promise<Findings> {
  const findings: Findings = {};
  const wanted = Object.entries(secrets);
  let bytes = 0;
  for await (const { name, content } of items) {
    bytes += content.length;
    for (const text of decodings(Buffer.concat([content, Buffer.from(`\n${name}`)]), DEPTH)) {
      for (const [kind, secret] of wanted) {
        const at = text.indexOf(secret);
        if (at < 0) continue;
        const around = text.slice(Math.max(0, at - AROUND), at + AROUND).replaceAll(/[^ -~]/g, '.');
        findings[kind] ??= `${name}: ${around}`;
      }
    }
  }
  if (bytes === 0) throw new Error('Expected data to search, got none');
  return findings;
}

function* decodings(content: Buffer, depth: number): Generator<string> {
  const text = content.toString('latin1');
  yield text;
  if (depth === 0) return;
  for (const inner of embedded(content, text)) yield* decodings(inner, depth - 1);
}

function* embedded(content: Buffer, text: string): Generator<Buffer> {
  // The letters before an encoded value may look like a part of it, so try each alignment.
  for (const [run] of text.matchAll(HEX))
    for (const skip of [0, 1]) yield Buffer.from(run.slice(skip), 'hex');
  for (const [run] of text.replaceAll(HEX, ' ').matchAll(BASE64))
    for (const skip of [0, 1, 2, 3]) yield Buffer.from(run.slice(skip), 'base64');
  if (content[0] === ZLIB) yield* decompressed(inflateSync, content);
  // `gunzip` fails if other data follows, so skip the header and inflate the rest.
  for (let at = content.indexOf(GZIP); at >= 0; at = content.indexOf(GZIP, at + 1))
    yield* decompressed(inflateRawSync, content.subarray(at + GZIP_HEADER_BYTES));
}

function decompressed(decompress: typeof inflateSync, content: Buffer): Buffer[] {
  try {
    return [decompress(content, { finishFlush: constants.Z_SYNC_FLUSH })];
  } catch {
    // The bytes only looked like a header.
    return [];
  }
}
