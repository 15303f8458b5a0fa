/**
 * A local server that records the replies of a model provider and replays them in tests. `cassette/tape.ts`
 * stores the recordings.
 *
 * 1. Secrets are removed from all requests and replies before they are compared or recorded.
 * 2. A request without a reply makes `close` reject, even if the caller ignored the error.
 * 3. In the modes `record` and `upgrade`, the file is replaced only if every request got a reply.
 * 4. Workers find the cassette by its address, and send it Cadre's own texts. See `util/wording.ts`.
 */
import { randomBytes } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage, Server, ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { inputInvalid } from '../core/errors/failures';
import { canonicalJson } from '../core/values/json';
import { type ProviderAccess, providerAccess } from '../models/providers/providers';
import {
  CASSETTE_PROVIDERS,
  type CassetteProvider,
  type RecordedReply,
  type RecordedRequest,
  piecesOf,
  requestBody,
} from './cassette/exchange';
import { forward } from './cassette/forward';
import { secretsIn, withoutSecrets } from './cassette/secrets';
import { replayRecoveryCheck } from './cassette/unrecorded-recovery';
import { type Nearest, Tape } from './cassette/tape';
import { addressOf, listen, writePiece } from './loopback';
import { omitUndefined } from '../core/values/omit-undefined';
import { EARLIER_CASSETTE, WORDINGS_PATH, type Wording } from '../util/wording';
import { refuseNewerFormat } from './cassette/earlier-formats';
import { refuseUnknownOptions } from '../core/errors/ignored-options';

const MODES = ['replay', 'record', 'auto', 'upgrade'] as const;

/**
 * `replay` uses only the file. `record` sends all requests to the provider and replaces the file. `auto`
 * replays recorded requests, and records new ones if there is an API key. `upgrade` replays a file in the old
 * format without a key, and rewrites it so that it matches the requests of this version. See docs/upgrading.md.
 */
export type CassetteMode = (typeof MODES)[number];

export interface CassetteOptions {
  /** Default: the value of CADRE_CASSETTES, or `replay` if it is not set. */
  readonly mode?: CassetteMode;
  /**
   * Fields of the request body that are neither recorded nor compared, such as `metadata.user_id`. A path
   * applies to every item of a list: `messages.id` is the id of each message. Default: none.
   */
  readonly ignore?: readonly string[];
}

/** A request that got no reply. */
export interface CassetteMiss {
  readonly provider: CassetteProvider;
  readonly method: string;
  readonly path: string;
  /** The most similar recording. Absent if there is none, or if the request failed for another reason. */
  readonly nearest?: Nearest;
  /** Description of the problem, without secrets. */
  readonly message: string;
}

interface Asked {
  readonly request: RecordedRequest;
  /** Path with the query. */
  readonly target: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Address and key of a provider, or the reason why it cannot be used. */
type Access = ProviderAccess | { readonly missing: string };

/**
 * Records the replies of a real model provider, and replays them without an API key. Close it at the end of
 * the test.
 */
export class Cassette {
  /** Requests without a reply, in order of arrival. */
  readonly misses: CassetteMiss[] = [];

  /**
   * Real providers by the address of each open cassette. If a second cassette is opened while the environment
   * points to the first one, it still finds the provider.
   */
  private static readonly behind = new Map<string, Access>();

  /** The path of all addresses. A later cassette may get the same port, but never the same address. */
  private readonly root: string;
  private readonly inFlight = new Set<Promise<void>>();
  /** Incomplete exchanges by request. A later complete reply to the same request removes the entry. */
  private readonly broken = new Map<string, CassetteMiss>();
  private closing: Promise<void> | undefined;

  private constructor(
    private readonly server: Server,
    readonly mode: CassetteMode,
    readonly ignore: readonly string[],
    private readonly tape: Tape,
    private readonly access: Readonly<Record<CassetteProvider, Access>>,
    private readonly secrets: readonly string[],
  ) {
    this.root = `/cadre-cassette-${randomBytes(8).toString('hex')}${tape.hasEarlierCheck ? EARLIER_CASSETTE : ''}`;
    for (const provider of CASSETTE_PROVIDERS) Cassette.behind.set(this.urlOf(provider), access[provider]);
    server.on('request', (request, response) => {
      void buffer(request)
        .then((body) => this.track(this.receive(request, body, response)))
        .catch(() => response.destroy());
    });
  }

  /**
   * Opens the cassette in the file at `path`. Reads the addresses and keys of the providers from the
   * environment once. Throws InputInvalid for an unknown mode, and an Error if the file to replay does not
   * exist or is not a cassette.
   */
  static async open(path: string, options: CassetteOptions = {}): Promise<Cassette> {
    refuseUnknownOptions('Cassette.open', options, { mode: true, ignore: true });
    const mode = modeOf(options.mode ?? (process.env['CADRE_CASSETTES'] || 'replay'));
    const { ignore = [] } = options;
    const tape = await Tape.open(path, ignore, mode);
    const access = {
      openai: Cassette.readAccess('openai'),
      anthropic: Cassette.readAccess('anthropic'),
      compatible: Cassette.readAccess('compatible'),
    };
    return new Cassette(await listen(), mode, ignore, tape, access, secretsIn(process.env));
  }

  private static readAccess(provider: CassetteProvider): Access {
    const found = readAccess(provider);
    return ('url' in found ? Cassette.behind.get(found.url) : undefined) ?? found;
  }

  /** Address for OPENAI_BASE_URL. */
  get openai(): string {
    return this.urlOf('openai');
  }

  /** Address for ANTHROPIC_BASE_URL. */
  get anthropic(): string {
    return this.urlOf('anthropic');
  }

  /** Address for CADRE_MODEL_URL, the provider `compatible`. */
  get compatible(): string {
    return this.urlOf('compatible');
  }

  /**
   * Waits for requests in progress, frees the port, and writes new recordings. Rejects with the messages of
   * {@link misses} if a request got no reply. In `record` mode, the file then stays unchanged.
   */
  close(): Promise<void> {
    this.closing ??= this.finish();
    return this.closing;
  }

  private urlOf(provider: CassetteProvider): string {
    return `${addressOf(this.server)}${this.root}/${provider}`;
  }

  private async finish(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    while (this.inFlight.size > 0) await Promise.allSettled(this.inFlight);
    this.server.closeAllConnections();
    await closed;
    this.misses.push(...this.broken.values());
    if (this.mode === 'auto' || this.misses.length === 0) await this.tape.write();
    if (this.misses.length > 0) throw new Error(this.misses.map(({ message }) => message).join('\n'));
  }

  private async track(exchange: Promise<void>): Promise<void> {
    this.inFlight.add(exchange);
    try {
      await exchange;
    } finally {
      this.inFlight.delete(exchange);
    }
  }

  private async receive(message: IncomingMessage, body: Buffer, response: ServerResponse): Promise<void> {
    if (message.url === this.root + WORDINGS_PATH) return this.receiveWordings(body, response);
    const asked = this.read(message, body);
    if (asked === undefined)
      return refuse(response, 404, `Expected the path of a provider, such as ${this.root}/openai/responses`);
    const { request } = asked;
    const access = this.access[request.provider];
    const onlyReplays = this.mode === 'replay' || this.mode === 'upgrade';
    const canRecord = !onlyReplays && !('missing' in access);
    const reply = canRecord
      ? this.tape.takeEqual(request)
      : (replayRecoveryCheck(this.tape, request) ?? this.tape.take(request));
    if (reply !== undefined) return play(response, reply);
    if (onlyReplays) {
      const older = refuseNewerFormat(this.tape, request);
      return older === undefined ? this.miss(request, response) : refuse(response, ...older);
    }
    if ('missing' in access) return this.miss(request, response, access.missing);
    await this.record(asked, access, response);
  }

  private receiveWordings(body: Buffer, response: ServerResponse): void {
    const wordings = JSON.parse(withoutSecrets(body.toString(), this.secrets)) as Wording[];
    for (const wording of wordings) this.tape.wordings.add(wording);
    response.writeHead(204).end();
  }

  private read({ url = '', method = 'GET', headers }: IncomingMessage, body: Buffer): Asked | undefined {
    if (!url.startsWith(this.root)) return undefined;
    const [, name, target = ''] = /^\/([a-z]+)(\/.*)$/.exec(url.slice(this.root.length)) ?? [];
    const provider = CASSETTE_PROVIDERS.find((one) => one === name);
    if (provider === undefined) return undefined;
    const [path = ''] = this.clean(target, headers).split('?');
    const request = { provider, method, path, body: requestBody(this.clean(body.toString(), headers)) };
    return { request, target, headers, body };
  }

  private clean(text: string, headers: IncomingHttpHeaders): string {
    return withoutSecrets(text, [...this.secrets, ...keysIn(headers)]);
  }

  private async record(asked: Asked, access: ProviderAccess, response: ServerResponse): Promise<void> {
    const { request, ...sent } = asked;
    const key = canonicalJson(request);
    const put = this.tape.hold(request);
    const secrets = [...this.secrets, access.key ?? '', ...keysIn(sent.headers)];
    try {
      const reply = await forward({ ...sent, method: request.method, access, secrets }, response);
      if (reply.status === 401 || reply.status === 403) {
        this.misses.push(missOf(request, `the provider returned ${reply.status}, which is not recorded`));
        return;
      }
      put(reply);
      this.broken.delete(key);
    } catch (error) {
      const why = withoutSecrets(reasonOf(error), secrets);
      this.broken.set(key, missOf(request, `the reply of the provider was incomplete: ${why}`));
      response.destroy();
    }
  }

  private miss(request: RecordedRequest, response: ServerResponse, why?: string): void {
    const nearest = this.mode === 'record' ? undefined : this.tape.nearest(request);
    const words = [why, this.mode === 'record' ? undefined : describeMiss(this.tape, nearest)];
    const miss = missOf(request, words.filter((one) => one !== undefined).join('; '), nearest);
    this.misses.push(miss);
    refuse(response, 400, miss.message);
  }
}

function modeOf(mode: string): CassetteMode {
  const found = MODES.find((one) => one === mode);
  if (found === undefined) throw inputInvalid('the mode of a cassette', MODES.join(', '), mode);
  return found;
}

function readAccess(provider: CassetteProvider): Access {
  try {
    return providerAccess(provider);
  } catch (error) {
    return { missing: reasonOf(error) };
  }
}

/** Returns the keys that the caller sent. They must not be recorded either. */
function keysIn({ authorization = '', 'x-api-key': key = '' }: IncomingHttpHeaders): string[] {
  return [authorization.replace(/^\S+ /, ''), String(key)];
}

function missOf(request: RecordedRequest, why: string, nearest?: Nearest): CassetteMiss {
  const { provider, method, path } = request;
  const message = `No reply to ${method} ${path} of ${provider}: ${why}`;
  return { provider, method, path, ...omitUndefined({ nearest }), message };
}

const AGAIN = 'Record again with CADRE_CASSETTES=record';
const UPGRADE =
  'The cassette has recordings of Cadre 0.7.0 or earlier. Run its tests once with CADRE_CASSETTES=upgrade, which needs no key';

function describeMiss({ name, needsUpgrade }: Tape, nearest: Nearest | undefined): string {
  if (nearest === undefined) return `${name} has no recordings. ${AGAIN}`;
  const { number, part, difference } = nearest;
  const fix = needsUpgrade ? UPGRADE : AGAIN;
  if (difference === undefined) {
    return `${name} has this request fewer times than it was sent; the last one is recording ${number}. ${fix}`;
  }
  const { at, recorded, asked } = difference;
  return (
    `${name} does not have this request. It differs from recording ${number} in ${part}. First difference at ` +
    `${at === '' ? 'the body' : at}: recorded ${recorded}, requested ${asked}. ${fix}`
  );
}

/** Sends an error in a format that works for all providers. Its status prevents retries. */
function refuse(response: ServerResponse, status: 400 | 404, message: string): void {
  const body = { type: 'error', error: { type: 'cassette_miss', message } };
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

async function play(response: ServerResponse, { status, headers, body }: RecordedReply): Promise<void> {
  response.writeHead(status, headers);
  for (const piece of piecesOf(body)) if (piece !== '') await writePiece(response, piece);
  response.end();
}

/** Returns the message of an error with that of its cause, since `fetch failed` alone does not help. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}
