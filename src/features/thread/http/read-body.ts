/** Reads the JSON body of `useChat`, which has the whole history, without keeping the history in memory. */
import { RESULT_MAXIMUM_BYTES } from '../../../storage/browser-results';
import { Refusal } from './refusal';

export interface BodyLimits {
  readonly maxMessageBytes: number;
  readonly maxRequestBytes: number;
}

/** Returns the parsed body. Its `messages` have only their last item. Throws Refusal. */
export async function readBody(
  request: Request,
  limits: BodyLimits,
): Promise<{ readonly parsed: unknown; readonly hasDropped: boolean }> {
  const { maxMessageBytes, maxRequestBytes } = limits;
  const tooLarge = (): Refusal => new Refusal(413, `Expected a request of up to ${maxRequestBytes} bytes.`);
  if (Number(request.headers.get('content-length')) > maxRequestBytes) throw tooLarge();
  const filter = new LastItemFilter(maxMessageBytes);
  let total = 0;
  for await (const chunk of (request.body ?? []) as AsyncIterable<Uint8Array>) {
    total += chunk.length;
    if (total > maxRequestBytes) throw tooLarge();
    filter.write(chunk);
  }
  if (filter.length > maxMessageBytes) {
    throw new Refusal(413, `Expected a message of up to ${maxMessageBytes} bytes.`);
  }
  try {
    return { parsed: JSON.parse(filter.text()), hasDropped: filter.hasDropped };
  } catch {
    throw new Refusal(400, 'Expected the body to be JSON.');
  }
}

const [QUOTE, BACKSLASH, COMMA, COLON, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] =
  Buffer.from('"\\,:[]{}');

const MESSAGES_KEY = Buffer.from('"messages"');
const PARTS_KEY = Buffer.from('"parts"');
const RESULT_KEYS = [Buffer.from('"output"'), Buffer.from('"errorText"')];
/** Depth of the fields of a part: the body, `messages`, a message, `parts`, the part. */
const PART_DEPTH = 5;
/** A result of up to this many bytes is always kept. */
const SMALL_RESULT = 2048;
/** Share of the limit that results may fill. The rest is for the fields after them. */
const RESULTS_SHARE = 0.98;

/**
 * Copies a JSON object, and drops all but the last item of its field `messages`. It also drops the result of a tool that is
 * too large, and adds `isOmitted` and `omittedBytes` to its part.
 */
class LastItemFilter {
  /** Length of the copy. Bytes beyond the limit are counted but not stored. */
  length = 0;
  hasDropped = false;
  private bytes = Buffer.alloc(4096);
  private depth = 0;
  private inString = false;
  private escaped = false;
  /** Position of the latest string in the copy. At the start of a field's array, that is its key. */
  private stringStart = 0;
  /** Position of the current item in the copy. Undefined if the current field is not `messages`. */
  private itemStart: number | undefined;
  private inParts = false;
  /** Position of the current result of a tool in the copy. */
  private resultStart: number | undefined;

  constructor(private readonly limit: number) {}

  write(chunk: Uint8Array): void {
    for (const byte of chunk) {
      const isInPart = !this.inString && this.inParts && this.depth === PART_DEPTH;
      if (isInPart && (byte === COMMA || byte === CLOSE_OBJECT)) this.endResult();
      if (this.length === this.bytes.length && this.length < this.limit) {
        this.bytes = Buffer.concat([this.bytes], Math.min(2 * this.length, this.limit));
      }
      if (this.length < this.bytes.length) this.bytes[this.length] = byte;
      this.length += 1;
      if (this.inString) {
        this.inString = this.escaped || byte !== QUOTE;
        this.escaped = !this.escaped && byte === BACKSLASH;
      } else if (byte === QUOTE) {
        this.inString = true;
        this.stringStart = this.length - 1;
      } else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
        this.depth += 1;
        if (this.depth === 2)
          this.itemStart = byte === OPEN_ARRAY && this.isAt(MESSAGES_KEY) ? this.length : undefined;
        if (this.depth === PART_DEPTH - 1)
          this.inParts = this.itemStart !== undefined && this.isAt(PARTS_KEY);
      } else if (byte === COLON && isInPart) {
        this.resultStart = RESULT_KEYS.some((key) => this.isAt(key)) ? this.length : undefined;
      } else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) {
        this.depth -= 1;
      } else if (byte === COMMA && this.depth === 2 && this.itemStart !== undefined) {
        this.length = this.itemStart;
        this.hasDropped = true;
      }
    }
  }

  text(): string {
    return this.bytes.toString('utf8', 0, this.length);
  }

  private endResult(): void {
    const bytes = this.length - (this.resultStart ?? this.length);
    this.resultStart = undefined;
    if (bytes <= (this.length > RESULTS_SHARE * this.limit ? SMALL_RESULT : RESULT_MAXIMUM_BYTES)) return;
    this.length -= bytes;
    this.write(Buffer.from(`null,"isOmitted":true,"omittedBytes":${bytes}`));
  }

  private isAt(key: Buffer): boolean {
    return key.equals(this.bytes.subarray(this.stringStart, this.stringStart + key.length));
  }
}
