/**
 * Imitates one bucket of S3 on loopback. It calculates signatures (AWS Signature Version 4) independently of
 * Cadre, so that it rejects a wrong signature as Amazon would.
 */
import { createHash, createHmac } from 'node:crypto';
import { type IncomingMessage, type Server, type ServerResponse, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type S3Policy, accessOf } from './s3-policy';

/** Error that the server causes for one request. */
export type Mishap =
  /** Returns an error and changes nothing. */
  | {
      readonly kind: 'refuse';
      readonly status: number;
      readonly code: string;
      readonly headers?: Record<string, string>;
    }
  /** Closes the connection: before the request takes effect, or after it (`done`). */
  | { readonly kind: 'cut'; readonly done: boolean }
  /** Returns a redirect to `location`. */
  | { readonly kind: 'redirect'; readonly location: string };

export interface S3Received {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingMessage['headers'];
  /** 0 if the connection was closed. */
  status: number;
}

interface Answer {
  readonly status: number;
  readonly body?: Uint8Array | string;
  readonly headers?: Record<string, string>;
}

export const S3_CREDENTIALS = { accessKeyId: 'AKIDTEST', secretAccessKey: 'canary/secret+key=' } as const;
export const S3_REGION = 'eu-central-1';
const BUCKET = 'artifacts';
const FIFTEEN_MINUTES = 15 * 60 * 1000;

export class S3Server {
  /** Objects by key. */
  readonly objects = new Map<string, Uint8Array>();
  /** Time of the last write by key, in ms since 1970. */
  readonly writtenAt = new Map<string, number>();
  readonly received: S3Received[] = [];
  /** Errors for the next requests, one per request. */
  readonly mishaps: Mishap[] = [];
  /** If set, requests must have this token. */
  sessionToken: string | undefined;
  /** False: ignores `If-None-Match` and `If-Match` on PUT, like some servers. */
  conditions = true;
  /** If set, refuses each PUT with this header. Some Ceph servers answer a correct `If-Match` with 412. */
  refused: { readonly header: 'if-match' | 'if-none-match'; readonly status: 412 | 501 } | undefined;
  /** True: each write has a new ETag, as with a KMS key. Otherwise it is the hash of the content. */
  hasKmsKey = false;
  private writes = 0;
  private readonly versions = new WeakMap<Uint8Array, string>();
  /** Forbidden requests are answered with 403 AccessDenied. */
  isAllowed: S3Policy = () => true;

  private constructor(private readonly server: Server) {
    server.on('request', (request, response) => void this.receive(request, response));
  }

  static async start(): Promise<S3Server> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new S3Server(server);
  }

  get endpoint(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** Returns `CADRE_ARTIFACTS` and the AWS variables for a client of this server. */
  environment(prefix = 'cadre'): Record<string, string> {
    return {
      CADRE_ARTIFACTS: `s3://${BUCKET}/${prefix}?endpoint=${this.endpoint}&region=${S3_REGION}`,
      AWS_ACCESS_KEY_ID: S3_CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: S3_CREDENTIALS.secretAccessKey,
    };
  }

  async close(): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private async receive(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url = '', headers } = request;
    const received: S3Received = { method, path: url, headers, status: 0 };
    this.received.push(received);
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(chunk as Buffer);
    const answer = this.answer(request, Buffer.concat(chunks));
    if (answer === undefined) {
      request.socket.destroy();
      return;
    }
    received.status = answer.status;
    response.writeHead(answer.status, answer.headers);
    response.end(answer.body);
  }

  /** Returns the response. Undefined: the connection is closed. */
  private answer(request: IncomingMessage, body: Buffer): Answer | undefined {
    const mishap = this.mishaps.shift();
    if (mishap?.kind === 'refuse')
      return { ...failure(mishap.status, mishap.code), headers: { ...mishap.headers } };
    if (mishap?.kind === 'redirect') return { status: 307, headers: { location: mishap.location } };
    if (mishap?.kind === 'cut' && !mishap.done) return undefined;
    const wrong =
      this.wrongIn(request, body) ?? (this.isAllowed(...accessOf(request)) ? undefined : 'AccessDenied');
    const answer = wrong === undefined ? this.perform(request, body) : failure(403, wrong);
    return mishap === undefined ? answer : undefined;
  }

  private perform({ method, url = '', headers }: IncomingMessage, body: Buffer): Answer {
    const [path = '', search] = url.split('?');
    const [, bucket, ...parts] = decodeURIComponent(path).split('/');
    if (bucket !== BUCKET) return failure(404, 'NoSuchBucket');
    const query = new URLSearchParams(search);
    if (method === 'GET' && query.get('list-type') === '2') return this.list(query);
    const key = parts.join('/');
    const there = this.objects.get(key);
    const [, last] = /^bytes=0-(\d+)$/.exec(String(headers['range'])) ?? [];
    if (method === 'GET' && there !== undefined && last !== undefined)
      return { status: 206, body: there.subarray(0, Number(last) + 1) };
    if (method === 'GET')
      return there === undefined
        ? failure(404, 'NoSuchKey')
        : { status: 200, body: there, headers: { etag: this.versionOf(there) } };
    if (method === 'DELETE') {
      this.objects.delete(key);
      return { status: 204 };
    }
    if (method !== 'PUT') return failure(405, 'MethodNotAllowed');
    const { 'if-none-match': none, 'if-match': version, 'x-amz-checksum-sha256': checksum } = headers;
    // A bucket with object lock also requires a checksum.
    if (checksum === undefined) return failure(400, 'InvalidRequest');
    if (checksum !== createHash('sha256').update(body).digest('base64')) return failure(400, 'BadDigest');
    const { refused } = this;
    if (refused !== undefined && headers[refused.header] !== undefined)
      return failure(refused.status, refused.status === 412 ? 'PreconditionFailed' : 'NotImplemented');
    if (this.conditions && none === '*' && there !== undefined) return failure(412, 'PreconditionFailed');
    if (this.conditions && version !== undefined) {
      if (there === undefined) return failure(404, 'NoSuchKey');
      if (version !== this.versionOf(there)) return failure(412, 'PreconditionFailed');
    }
    this.objects.set(key, body);
    this.writtenAt.set(key, Date.now());
    if (this.hasKmsKey) this.versions.set(body, etagOf(Buffer.from(`write ${(this.writes += 1)}`)));
    return { status: 200, headers: { etag: this.versionOf(body) } };
  }

  private versionOf(content: Uint8Array): string {
    return this.versions.get(content) ?? etagOf(content);
  }

  /** Answers ListObjectsV2. */
  private list(query: URLSearchParams): Answer {
    const [prefix, after] = [query.get('prefix') ?? '', query.get('continuation-token') ?? ''];
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix) && key > after).sort();
    const page = keys.slice(0, 1000);
    const contents = page.map((key) => {
      const modified = new Date(this.writtenAt.get(key) ?? Date.now()).toISOString();
      return `<Contents><Key>${key}</Key><LastModified>${modified}</LastModified></Contents>`;
    });
    const hasMore = keys.length > page.length;
    const next = hasMore ? `<NextContinuationToken>${page.at(-1)}</NextContinuationToken>` : '';
    const body = `<ListBucketResult><IsTruncated>${hasMore}</IsTruncated>${next}${contents.join('')}</ListBucketResult>`;
    return { status: 200, body, headers: { 'content-type': 'application/xml' } };
  }

  /** Returns the error code for a wrong signature, or undefined. */
  private wrongIn(request: IncomingMessage, body: Buffer): string | undefined {
    const { headers } = request;
    const authorization =
      /^AWS4-HMAC-SHA256 Credential=([^/]+)\/(\d{8})\/([^/]+)\/s3\/aws4_request, ?SignedHeaders=([^,]+), ?Signature=([0-9a-f]{64})$/.exec(
        headers.authorization ?? '',
      );
    if (authorization === null) return 'AccessDenied';
    const [, accessKeyId = '', date = '', region = '', names = '', signature = ''] = authorization;
    if (accessKeyId !== S3_CREDENTIALS.accessKeyId) return 'InvalidAccessKeyId';
    if (headers['x-amz-security-token'] !== this.sessionToken) return 'InvalidToken';
    if (region !== S3_REGION) return 'AuthorizationHeaderMalformed';
    if (headers['x-amz-content-sha256'] !== sha256(body)) return 'XAmzContentSHA256Mismatch';
    const at = String(headers['x-amz-date']);
    if (!at.startsWith(date) || Math.abs(Date.now() - timeOf(at)) > FIFTEEN_MINUTES) {
      return 'RequestTimeTooSkewed';
    }
    const signed = names.split(';');
    const owed = Object.keys(headers).filter(
      (name) => name.startsWith('x-amz-') || /^if-(none-)?match$/.test(name),
    );
    if (!['host', ...owed].every((name) => signed.includes(name))) return 'AccessDenied';
    return signature === signatureOf(request, signed, `${date}/${region}/s3/aws4_request`)
      ? undefined
      : 'SignatureDoesNotMatch';
  }
}

function signatureOf(
  { method, url = '', headers }: IncomingMessage,
  signed: string[],
  scope: string,
): string {
  const [path, query = ''] = url.split('?');
  const canonical = [
    method,
    path,
    query.split('&').sort().join('&'),
    ...signed.map((name) => `${name}:${String(headers[name]).trim()}`),
    '',
    signed.join(';'),
    headers['x-amz-content-sha256'],
  ].join('\n');
  const toSign = ['AWS4-HMAC-SHA256', headers['x-amz-date'], scope, sha256(canonical)].join('\n');
  const key = scope
    .split('/')
    .reduce<string | Buffer>(
      (secret, part) => createHmac('sha256', secret).update(part).digest(),
      `AWS4${S3_CREDENTIALS.secretAccessKey}`,
    );
  return createHmac('sha256', key).update(toSign).digest('hex');
}

/** Parses a time such as `20260102T030405Z` into ms since 1970. */
function timeOf(text: string): number {
  return Date.parse(text.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6Z'));
}

function etagOf(content: Uint8Array): string {
  return `"${createHash('md5').update(content).digest('hex')}"`;
}

function sha256(content: Uint8Array | string): string {
  return createHash('sha256').update(content).digest('hex');
}

/** Returns an error as S3 words it. S3 repeats parts of the request, including secrets. */
function failure(status: number, code: string): Answer {
  const region = code === 'AuthorizationHeaderMalformed' ? `<Region>${S3_REGION}</Region>` : '';
  const body = `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code><Message>No</Message>${region}<StringToSign>${S3_CREDENTIALS.secretAccessKey}</StringToSign></Error>`;
  return { status, body, headers: { 'content-type': 'application/xml' } };
}
