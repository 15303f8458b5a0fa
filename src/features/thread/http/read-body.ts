/** Reads the JSON body of `useChat`, which has the whole history, without keeping the history in memory. */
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

const [QUOTE, BACKSLASH, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('"\\,[]{}');

const MESSAGES_KEY = Buffer.from('"messages"');

/** Copies a JSON object, and drops all but the last item of its field `messages`. */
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

  constructor(private readonly limit: number) {}

  write(chunk: Uint8Array): void {
    for (const byte of chunk) {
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
          this.itemStart = byte === OPEN_ARRAY && this.isAtMessages() ? this.length : undefined;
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

  private isAtMessages(): boolean {
    return MESSAGES_KEY.equals(this.bytes.subarray(this.stringStart, this.stringStart + MESSAGES_KEY.length));
  }
}
