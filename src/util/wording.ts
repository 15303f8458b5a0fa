/**
 * Tells an open cassette which texts for models are Cadre's own, so that it compares only what the user supplied.
 *
 * 1. Requests stay unchanged. The texts go to the cassette separately, and only if a provider's address is a cassette's.
 * 2. The cassette replaces whole lines only. A text must therefore start and end a line in the request.
 * 3. It compares every text that it does not know. A missing call here can cause a miss, but never a false match.
 */
import type * as http from 'node:http';

/**
 * The user's values in a text. The same text must always have the same values. Cassettes store them with their
 * names, so a change of a name makes recordings miss.
 */
export type Supplied = Readonly<Record<string, unknown>>;

/** A text, and what a cassette compares in its place: values, the text itself, or an empty string. */
export type Wording = readonly [text: string, compared: Supplied | string];

export const WORDINGS_PATH = '/wordings';
const ADDRESS_VARIABLES = ['OPENAI_BASE_URL', 'ANTHROPIC_BASE_URL', 'CADRE_MODEL_URL'] as const;
/** The end of the address of a cassette that 0.8.0 or an earlier version has recorded. */
export const EARLIER_CASSETTE = '-earlier';
const CASSETTE_ADDRESS = /^http:\/\/[^/]+\/cadre-cassette-[0-9a-f]{16}(?:-earlier)?(?=\/)/;
/** A program may define a tool for each request. */
const FIXED_MAXIMUM = 1000;

const fixed = new Map<string, Supplied | undefined>();
let connection: Connection | undefined;

/** Marks `text` as Cadre's own, and returns it. The first call for a text counts. */
export function wording(text: string, supplied?: Supplied): string {
  connect()?.addWording(text, supplied);
  return text;
}

/** Like {@link wording}, for a text that may be made before a cassette opens, such as a constant. */
export function fixedWording(text: string, supplied?: Supplied): string {
  if (fixed.size < FIXED_MAXIMUM) fixed.set(text, supplied);
  connection?.addWording(text, supplied);
  return text;
}

/** Marks `text` as the user's, and returns it. A cassette compares all of it, even lines that equal a text of Cadre. */
export function userText(text: string): string {
  connect()?.addUserText(text);
  return text;
}

/** Returns the values of a {@link wording} that becomes a part of a longer line. */
export function readSupplied(text: string): Supplied | undefined {
  return connect()?.wordings.get(text);
}

export function hasCassette(): boolean {
  return connect() !== undefined;
}

/** Returns true if a cassette of 0.8.0 or earlier is open. It lacks the model calls that today's final check adds. */
export function hasEarlierCassette(): boolean {
  return connect()?.addresses.some((address) => address.endsWith(EARLIER_CASSETTE)) === true;
}

/** Resolves when the cassette has all texts so far. Must run before a request is sent. */
export function flushWordings(): Promise<void> | undefined {
  return connect()?.sending;
}

function connect(): Connection | undefined {
  let addresses: string[] | undefined;
  for (const name of ADDRESS_VARIABLES) {
    const address = CASSETTE_ADDRESS.exec(process.env[name] ?? '')?.[0];
    if (address !== undefined && !addresses?.includes(address)) (addresses ??= []).push(address);
  }
  if (addresses === undefined) connection = undefined;
  else if (connection?.addresses.join() !== addresses.join()) connection = new Connection(addresses);
  return connection?.isClosed ? undefined : connection;
}

class Connection {
  readonly wordings = new Map<string, Supplied | undefined>();
  sending: Promise<void> = Promise.resolve();
  /** True if the environment names only cassettes that have closed. */
  isClosed = false;
  private readonly userTexts = new Set<string>();
  private unsent: Wording[] = [];

  constructor(readonly addresses: readonly string[]) {
    for (const [text, supplied] of fixed) this.addWording(text, supplied);
  }

  addWording(text: string, supplied: Supplied | undefined): void {
    if (this.isClosed || this.wordings.has(text)) return;
    this.wordings.set(text, supplied);
    this.send([text, supplied ?? '']);
  }

  addUserText(text: string): void {
    if (this.userTexts.has(text)) return;
    this.userTexts.add(text);
    this.send([text, text]);
  }

  /** Sends without waiting for a model call, because another worker may make the call that has the text. */
  private send(one: Wording): void {
    if (this.unsent.push(one) > 1) return;
    this.sending = this.sending.then(async () => {
      const body = JSON.stringify(this.unsent);
      this.unsent = [];
      const results = await Promise.all(this.addresses.map((address) => post(address + WORDINGS_PATH, body)));
      this.isClosed = !results.includes(true);
    });
  }
}

/** Returns true if a cassette has taken `body`. Does not use `fetch`, which tests and proxies replace. */
function post(url: string, body: string): Promise<boolean> {
  const { request } = require('node:http') as typeof http;
  return new Promise((resolve) => {
    request(url, { method: 'POST', agent: false }, (response) =>
      resolve(response.resume().statusCode === 204),
    )
      .on('error', () => resolve(false))
      .end(body);
  });
}
