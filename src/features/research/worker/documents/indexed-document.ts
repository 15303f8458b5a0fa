import { crc32 } from 'node:zlib';
import { words } from '../text/words';
import { type CitedSentence, type Passage, citableSentences, linesOf, passagesOf } from './passages';
import type { ReadDocument } from './document';

/** Text of a passage. It is loaded only for passages that may answer the question. */
export interface PassageText {
  readonly headings: readonly string[];
  readonly sentences: readonly CitedSentence[];
}

/**
 * Positions of a passage in the document's tokens: its text starts at `from`, its own heading at `heading`,
 * and the headings above that at `title`. They end at `end`.
 */
export interface PassageSpan {
  readonly from: number;
  readonly heading: number;
  readonly title: number;
  readonly end: number;
  /** First and last line of the passage. */
  readonly lines: readonly [number, number];
  /** Number of sentences that can be cited. */
  readonly sentences: number;
}

/** A document prepared for search. It depends only on the content of the file. */
export interface IndexedDocument {
  readonly kind: 'read';
  readonly flaw?: string | undefined;
  /** All distinct words in lower case. */
  readonly vocabulary: readonly string[];
  /**
   * One number per word: its index in the vocabulary times two, plus 1 if a single character separates it
   * from the previous word.
   */
  readonly tokens: Uint16Array | Uint32Array;
  readonly spans: readonly PassageSpan[];
  /** Returns the text of each passage. */
  readonly texts: () => readonly PassageText[];
}

/** An indexed document, or the reason why it was not read. */
export type Indexed = IndexedDocument | Extract<ReadDocument, { kind: 'skipped' }>;

const SPAN_NUMBERS = 7;
const HEADER_BYTES = 12;
const SMALL_VOCABULARY = 0x8000;

/** Indexes a document. */
export function indexDocument(document: ReadDocument): Indexed {
  if (document.kind === 'skipped') return document;
  const passages = passagesOf(document.blocks);
  const builder = new TokenBuilder();
  const texts = passages.map((passage) => ({
    headings: passage.headings,
    sentences: citableSentences(passage),
  }));
  const spans = passages.map((passage, index) =>
    spanOf(builder, passage, texts[index]?.sentences.length ?? 0),
  );
  return {
    kind: 'read',
    flaw: document.flaw,
    vocabulary: builder.vocabulary,
    tokens: builder.tokens(),
    spans,
    texts: () => texts,
  };
}

function spanOf(builder: TokenBuilder, passage: Passage, sentences: number): PassageSpan {
  const from = builder.length;
  builder.add(passage.blocks.map((block) => block.text).join('\n'));
  const heading = builder.length;
  builder.add(passage.headings.at(-1) ?? '');
  const title = builder.length;
  builder.add(passage.headings.slice(0, -1).join('\n'));
  return { from, heading, title, end: builder.length, lines: linesOf(passage), sentences };
}

class TokenBuilder {
  readonly vocabulary: string[] = [];
  private readonly positions = new Map<string, number>();
  private readonly numbers: number[] = [];

  get length(): number {
    return this.numbers.length;
  }

  add(text: string): void {
    let end = Number.NaN;
    for (const word of words(text)) {
      let position = this.positions.get(word.text);
      if (position === undefined) {
        position = this.vocabulary.push(word.text) - 1;
        this.positions.set(word.text, position);
      }
      this.numbers.push(2 * position + (word.from - end === 1 ? 1 : 0));
      end = word.to;
    }
  }

  tokens(): Uint16Array | Uint32Array {
    const small = this.vocabulary.length <= SMALL_VOCABULARY;
    return small ? Uint16Array.from(this.numbers) : Uint32Array.from(this.numbers);
  }
}

interface Meta {
  readonly problem?: string;
  readonly flaw?: string | undefined;
  /** Words separated by line ends. */
  readonly vocabulary?: string;
  /** {@link SPAN_NUMBERS} numbers per passage. */
  readonly spans?: readonly number[];
}

/**
 * Serializes a document for the cache. The format is a checksum of `key` and the rest, the lengths of the
 * next two parts (32 bits each), JSON with vocabulary and spans, the tokens, and JSON with the texts.
 */
export function encodeIndexed(key: string, document: Indexed): Buffer {
  if (document.kind === 'skipped') return sealed(key, { problem: document.problem }, Buffer.alloc(0), '');
  const { vocabulary, tokens, spans, flaw } = document;
  const meta: Meta = {
    flaw,
    vocabulary: vocabulary.join('\n'),
    spans: spans.flatMap(({ from, heading, title, end, lines, sentences }) => [
      from,
      heading,
      title,
      end,
      ...lines,
      sentences,
    ]),
  };
  const bytes = Buffer.from(tokens.buffer, tokens.byteOffset, tokens.byteLength);
  return sealed(key, meta, bytes, JSON.stringify(document.texts()));
}

function sealed(key: string, meta: Meta, tokens: Buffer, texts: string): Buffer {
  const head = Buffer.from(JSON.stringify(meta));
  const entry = Buffer.concat([Buffer.alloc(HEADER_BYTES), head, tokens, Buffer.from(texts)]);
  entry.writeUInt32LE(head.length, 4);
  entry.writeUInt32LE(tokens.length, 8);
  entry.writeUInt32LE(checksum(key, entry), 0);
  return entry;
}

/** Returns the document in a cache entry, or undefined if the entry is damaged. */
export function decodeIndexed(key: string, entry: Buffer): Indexed | undefined {
  if (entry.length < HEADER_BYTES || entry.readUInt32LE(0) !== checksum(key, entry)) return undefined;
  const head = HEADER_BYTES + entry.readUInt32LE(4);
  const body = head + entry.readUInt32LE(8);
  const meta = JSON.parse(entry.toString('utf8', HEADER_BYTES, head)) as Meta;
  if (meta.problem !== undefined) return { kind: 'skipped', problem: meta.problem };
  const vocabulary = meta.vocabulary === '' ? [] : (meta.vocabulary?.split('\n') ?? []);
  // Copy the bytes, since typed arrays need an aligned start.
  const { buffer } = Uint8Array.from(entry.subarray(head, body));
  let texts: readonly PassageText[] | undefined;
  return {
    kind: 'read',
    flaw: meta.flaw,
    vocabulary,
    tokens: vocabulary.length <= SMALL_VOCABULARY ? new Uint16Array(buffer) : new Uint32Array(buffer),
    spans: spansOf(meta.spans ?? []),
    texts: () => (texts ??= JSON.parse(entry.toString('utf8', body)) as PassageText[]),
  };
}

function spansOf(numbers: readonly number[]): PassageSpan[] {
  const spans: PassageSpan[] = [];
  for (let at = 0; at < numbers.length; at += SPAN_NUMBERS) {
    const [from = 0, heading = 0, title = 0, end = 0, first = 1, last = 1, sentences = 0] = numbers.slice(
      at,
      at + SPAN_NUMBERS,
    );
    spans.push({ from, heading, title, end, lines: [first, last], sentences });
  }
  return spans;
}

function checksum(key: string, entry: Buffer): number {
  return crc32(entry.subarray(4), crc32(key));
}
