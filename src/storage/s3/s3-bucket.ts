/**
 * Reads, writes, lists and removes objects in an S3 bucket.
 *
 * 1. An object is durable when its write resolves: the server has confirmed it, and the request's signature
 *    covers its hash.
 * 2. A write can have a condition (`If-None-Match`, `If-Match`). If the answer to a write is lost, the write
 *    is repeated, and may then find its own object.
 * 3. Error messages never contain credentials. Only the endpoint receives them, because redirects are not
 *    followed.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { CadreError, type FailureType, inputInvalid } from '../../core/errors/failures';
import { type KnownOptions, refuseUnknownOptions } from '../../core/errors/ignored-options';
import { accessDenied, toDeniedFailure } from '../../core/errors/store-outage';
import { type AwsCredentials, lacksCredentials } from './aws-credentials';
import { type ListedObject, parseListing } from './s3-listing';
import { type UnsignedRequest, signS3Request } from './s3-signature';
import { PROBE_PATIENCE, StoreHealth, markUnsent } from '../store-health';
import { sha256 } from '../../util/digest';
import { omitUndefined } from '../../core/values/omit-undefined';

export type S3Credentials = AwsCredentials;

export interface S3BucketOptions {
  readonly bucket: string;
  /** Prefix of every key: letters, digits, `.`, `_` and `-`, in parts separated by `/`. Default: none. */
  readonly prefix?: string;
  /**
   * URL of an S3-compatible server, with `http` or `https`. The bucket becomes the first part of the path.
   * Default: Amazon's server for the region.
   */
  readonly endpoint?: string;
  /** Default: `us-east-1`. */
  readonly region?: string;
  /**
   * Credentials, or a function that is called before each request, for credentials that expire. Its errors
   * are passed on to the caller.
   */
  readonly credentials: S3Credentials | (() => Promise<S3Credentials>);
  /**
   * Time in ms for which an operation is retried if the server cannot be reached, is overloaded or fails.
   * Default: 20,000.
   */
  readonly patience?: number;
}

const OPTIONS: KnownOptions<S3BucketOptions> = {
  bucket: true,
  prefix: true,
  endpoint: true,
  region: true,
  credentials: true,
  patience: true,
};

const BUCKET = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
const PREFIX = /^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$/;
const REGION = /^[a-z0-9-]+$/;

/** Timeout of a request in ms. It is 1 ms longer per {@link BYTES_A_MILLISECOND} bytes. */
const TRY_MILLISECONDS = 10_000;
const BYTES_A_MILLISECOND = 100;
const FIRST_PAUSE = 100;
const PAUSE_MAXIMUM = 5000;

/** Object that the check of conditional writes leaves in the bucket, and the check's retry time in ms. */
const PROBE = 'doctor/record';
const CHECK_PATIENCE = 3000;
/** Conditions that are false for {@link PROBE} once it exists. */
const FALSE_CONDITIONS = { 'If-None-Match': '*', 'If-Match': `"${'0'.repeat(32)}"` } as const;
/** The end of a failure's message if the server lacks a feature that the request needs. */
const NOT_IMPLEMENTED = /: (501( \S+)?|\d{3} NotImplemented)$/;

export type ConditionHeader = keyof typeof FALSE_CONDITIONS;

export interface S3Object {
  readonly content: Uint8Array;
  /** Version of the object. */
  readonly etag: string;
}

/** Condition of a write, as a header. */
export type S3Condition = { readonly 'if-none-match': '*' } | { readonly 'if-match': string };

const VERBS = { GET: 'read', PUT: 'write', DELETE: 'delete' } as const;
/** The permissions of each request for an object. Without s3:ListBucket, S3 reports a missing object as forbidden. */
const PERMISSIONS = {
  GET: 's3:ListBucket for the bucket, and s3:GetObject',
  PUT: 's3:PutObject',
  DELETE: 's3:DeleteObject',
} as const;
/** S3's answer if a policy forbids a request. Other answers with this status concern the credentials of one process. */
const DENIED = '403 AccessDenied';

/** Reasons of failures after which the server has certainly not changed the object. */
const NOT_APPLIED = /^40[013]\b|\((ECONNREFUSED|ENOTFOUND|EAI_AGAIN)\)/;

interface S3Request {
  readonly method: keyof typeof VERBS;
  readonly path: string;
  /** Default: the URL of the object at `path`. */
  readonly url?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly content?: Uint8Array<ArrayBuffer>;
  /** Expected size of the answer in bytes, if known. */
  readonly expects?: number;
}

/** Returns the headers of a request, with its signature. */
type Signer = (request: UnsignedRequest) => Promise<Record<string, string>>;

/** Result of one request. */
type Tried =
  /** Includes the status codes 404 (there is no object) and 412 (the condition does not hold). */
  | ({ readonly kind: 'answer'; readonly status: number } & S3Object)
  | { readonly kind: 'failed'; readonly reason: string; readonly passing: boolean; readonly cause?: unknown };

export class S3Bucket {
  /** Address of the bucket, for messages. */
  readonly location: string;
  /** @internal */
  readonly health: StoreHealth;
  private readonly url: string;
  /** Start of every key: empty, or the prefix and `/`. */
  private readonly keyPrefix: string;
  private readonly region: string;
  private readonly signer: Signer;
  private readonly patience: number;

  /** `failure`: type of the failure if the server cannot be reached or denies access. Throws InputInvalid. */
  constructor(
    options: S3BucketOptions,
    private readonly failure: FailureType,
  ) {
    refuseUnknownOptions('an S3 store', options, OPTIONS);
    const { bucket, prefix = '', endpoint, region = 'us-east-1' } = options;
    if (!BUCKET.test(bucket)) throw inputInvalid('bucket', 'the name of a bucket', bucket);
    if (prefix !== '' && !PREFIX.test(prefix)) {
      throw inputInvalid('prefix', 'parts of letters, digits, ".", "_" and "-", divided by "/"', prefix);
    }
    if (!REGION.test(region)) throw inputInvalid('region', 'the name of a region', region);
    const below = prefix === '' ? '' : `/${prefix}`;
    this.url = bucketUrl(bucket, region, endpoint);
    this.keyPrefix = prefix === '' ? '' : `${prefix}/`;
    this.location = `s3://${bucket}${below}${endpoint === undefined ? '' : ` at ${endpoint}`}`;
    this.region = region;
    this.signer = signerOf(options.credentials, region);
    this.patience = options.patience ?? 20_000;
    this.health = new StoreHealth(this.location, () => this.probe());
  }

  /** A refused permission counts as an answer, because a policy may allow other folders. */
  private async probe(): Promise<void> {
    try {
      await this.repeat({ method: 'GET', path: PROBE }, Math.min(this.patience, PROBE_PATIENCE));
    } catch (error) {
      if (toDeniedFailure(error) === undefined) throw error;
    }
  }

  /** Returns the version that was written, or undefined if `condition` does not hold. */
  async write(path: string, content: Uint8Array, condition?: S3Condition): Promise<string | undefined> {
    const request = { method: 'PUT', path, content: new Uint8Array(content) } as const;
    const answer = await this.send({
      ...request,
      ...omitUndefined({ headers: condition }),
    });
    // S3 answers `If-Match` with 404 if the object is missing, as after a restore.
    if (answer.status === 404 && condition !== undefined && 'if-match' in condition) return undefined;
    if (answer.status === 404) throw this.unavailable('write', path, '404');
    return answer.status === 412 ? undefined : answer.etag;
  }

  /** Returns undefined if there is no such object. `expects`: expected size in bytes, if known. */
  async read(path: string, expects = 0): Promise<S3Object | undefined> {
    const { status, content, etag } = await this.send({ method: 'GET', path, expects });
    return status === 200 ? { content, etag } : undefined;
  }

  /** Returns the first `length` bytes of an object, or undefined if there is no such object. */
  async readStart(path: string, length: number): Promise<Uint8Array | undefined> {
    const headers = { range: `bytes=0-${length - 1}` };
    const { status, content } = await this.send({ method: 'GET', path, headers, expects: length });
    // A server may ignore the range.
    return hasContent(status) ? content.subarray(0, length) : undefined;
  }

  /** Removes an object, if it exists. */
  async remove(path: string): Promise<void> {
    await this.send({ method: 'DELETE', path });
  }

  /** Returns pages of the objects below `folder`, or of all if it is empty. Omits keys with characters that our paths never have. */
  async *list(folder: string): AsyncIterable<ListedObject[]> {
    const prefix = folder === '' ? this.keyPrefix : `${this.keyPrefix}${folder}/`;
    let next: string | undefined;
    do {
      const from = next === undefined ? '' : `&continuation-token=${encodeURIComponent(next)}`;
      const url = `${this.url}?list-type=2&prefix=${encodeURIComponent(prefix)}${from}`;
      const { status, content } = await this.send({ method: 'GET', path: `${folder}/`, url });
      const page = status === 200 ? parseListing(Buffer.from(content).toString('utf8')) : undefined;
      if (page === undefined)
        throw this.unavailable('list', `${folder}/`, `${status} without a valid listing`);
      yield page.objects
        .filter(({ name }) => name.startsWith(prefix) && PREFIX.test(name))
        .map((object) => ({ ...object, name: object.name.slice(this.keyPrefix.length) }));
      ({ next } = page);
    } while (next !== undefined);
  }

  /**
   * Returns the `headers` that the server ignores on writes. Throws ConfigInvalid if it refuses one whose condition
   * holds. Several clients can run this check at once.
   */
  async ignoredConditions(headers: readonly ConditionHeader[]): Promise<ConditionHeader[]> {
    // Create the object if it is missing.
    await this.writeProbe('If-None-Match', '*');
    const version = await this.readProbeVersion();
    if (version === undefined) throw this.refusedCondition('If-None-Match');
    const ignored: ConditionHeader[] = [];
    for (const header of headers)
      if (await this.writeProbe(header, FALSE_CONDITIONS[header])) ignored.push(header);
    if (!headers.includes('If-Match') || (await this.writeProbe('If-Match', version))) return ignored;
    // Another check may have written first. With a KMS key, equal content gets a new version.
    if ((await this.readProbeVersion()) === version) throw this.refusedCondition('If-Match');
    return ignored;
  }

  /** Returns false if the server has refused the condition. */
  private async writeProbe(header: ConditionHeader, value: string): Promise<boolean> {
    const headers = { [header]: value };
    const request = { method: 'PUT', path: PROBE, content: new Uint8Array(1), headers } as const;
    const { status } = await this.send(request, Math.min(this.patience, CHECK_PATIENCE)).catch(
      (error: Error) => {
        throw NOT_IMPLEMENTED.test(error.message) ? this.refusedCondition(header) : error;
      },
    );
    if (status === 404 && header === 'If-None-Match') throw this.unavailable('write', PROBE, '404');
    return status !== 412 && status !== 404;
  }

  private async readProbeVersion(): Promise<string | undefined> {
    const request = { method: 'GET', path: PROBE } as const;
    const { status, etag } = await this.send(request, Math.min(this.patience, CHECK_PATIENCE));
    return status === 200 ? etag : undefined;
  }

  private refusedCondition(header: ConditionHeader): CadreError {
    return new CadreError(
      'ConfigInvalid',
      `${this.location} refuses writes with a correct ${header} header, so work could not be recorded. Use PostgreSQL, or a server that supports conditional writes, such as Amazon S3`,
    );
  }

  private send(request: S3Request, patience = this.patience): Promise<Tried & { readonly kind: 'answer' }> {
    return this.health.run(this.failure, (assertWanted) => this.repeat(request, patience, assertWanted));
  }

  private async repeat(
    request: S3Request,
    patience: number,
    assertWanted?: () => void,
  ): Promise<Tried & { readonly kind: 'answer' }> {
    const deadline = performance.now() + patience;
    let isUnsent = true;
    for (let longest = FIRST_PAUSE; ; longest = Math.min(longest * 2, PAUSE_MAXIMUM)) {
      const tried = await this.attempt(request).catch((cause: unknown): Tried => {
        if (!lacksCredentials(cause)) throw cause;
        return { kind: 'failed', reason: cause.message, passing: false, cause };
      });
      if (tried.kind === 'answer') return tried;
      const pause = Math.random() * longest;
      if (tried.reason === DENIED) throw this.denied(request);
      // A conflict of two writers and a request to slow down are answers of a working server.
      if (!/^(409|429|503 SlowDown)/.test(tried.reason)) this.health.reportFailure();
      isUnsent &&=
        request.method === 'GET' || lacksCredentials(tried.cause) || NOT_APPLIED.test(tried.reason);
      if (!tried.passing || performance.now() + pause > deadline) {
        const error = this.unavailable(VERBS[request.method], request.path, tried.reason, tried.cause);
        throw markUnsent(error, isUnsent);
      }
      await delay(pause);
      assertWanted?.();
    }
  }

  private denied({ method, path, url }: S3Request): CadreError {
    const isListing = url !== undefined;
    const needed = isListing
      ? 's3:ListBucket for the bucket'
      : `${PERMISSIONS[method]} for ${this.keyPrefix}${path.replace(/\/.*/, '/*')}`;
    const { message } = this.unavailable(isListing ? 'list' : VERBS[method], path, DENIED);
    return accessDenied(this.failure, `${message}. Grant ${needed}, then try again`);
  }

  private async attempt({ method, path, url, headers, content, expects = 0 }: S3Request): Promise<Tried> {
    const bytes = content?.byteLength ?? expects;
    const digest = await sha256(content ?? new Uint8Array());
    const target = new URL(url ?? `${this.url}/${this.keyPrefix}${path}`);
    const signed = await this.signer({
      method,
      url: target,
      headers: {
        ...headers,
        'x-amz-content-sha256': digest.toString('hex'),
        // Buckets with object lock only accept objects with a checksum.
        ...(content === undefined ? {} : { 'x-amz-checksum-sha256': digest.toString('base64') }),
      },
    });
    try {
      const response = await fetch(target, {
        method,
        headers: signed,
        redirect: 'manual',
        signal: AbortSignal.timeout(TRY_MILLISECONDS + Math.ceil(bytes / BYTES_A_MILLISECOND)),
        ...omitUndefined({ body: content }),
      });
      return outcomeOf(response, new Uint8Array(await response.arrayBuffer()), this.region);
    } catch (cause) {
      return { kind: 'failed', reason: reasonOf(cause), passing: true, cause };
    }
  }

  unavailable(verb: string, path: string, reason: string, cause?: unknown): CadreError {
    const message = `Cannot ${verb} ${path} in ${this.location}: ${reason}`;
    return new CadreError(this.failure, message, { cause });
  }
}

/**
 * Returns the URL of a bucket. Amazon's host name contains the bucket's name. That does not work for names
 * with dots, because Amazon's certificate does not cover them.
 */
function bucketUrl(bucket: string, region: string, endpoint: string | undefined): string {
  if (endpoint !== undefined) return `${validEndpoint(endpoint)}/${bucket}`;
  if (bucket.includes('.')) return `https://s3.${region}.amazonaws.com/${bucket}`;
  return `https://${bucket}.s3.${region}.amazonaws.com`;
}

function validEndpoint(endpoint: string): string {
  const url = URL.canParse(endpoint) ? new URL(endpoint) : undefined;
  const expected = 'a URL of http or https without a user, a query and a fragment';
  // Do not show a URL with a user name, because it may contain a password too.
  if (url === undefined || url.username !== '' || url.password !== '') {
    throw new CadreError('InputInvalid', `Expected endpoint to be ${expected}`);
  }
  if (!/^https?:$/.test(url.protocol) || url.search !== '' || url.hash !== '') {
    throw inputInvalid('endpoint', expected, `${url.protocol}//${url.host}${url.pathname}`);
  }
  return `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
}

/**
 * Returns a function that signs requests.
 * The credentials are not in a field of the store, so that logging the store does not reveal them.
 */
function signerOf(credentials: S3BucketOptions['credentials'], region: string): Signer {
  const given = typeof credentials === 'function' ? credentials : undefined;
  const fixed = typeof credentials === 'function' ? undefined : validCredentials(credentials);
  return async (request) => {
    const current = fixed ?? validCredentials(await (given as () => Promise<S3Credentials>)());
    return signS3Request(request, region, current);
  };
}

/** Rejects characters that are not allowed in a header. The library's own error would contain the value. */
function validCredentials(credentials: S3Credentials): S3Credentials {
  for (const field of ['accessKeyId', 'secretAccessKey', 'sessionToken'] as const) {
    const value = credentials[field];
    if (value === undefined ? field !== 'sessionToken' : !/^[\x21-\x7e]+$/.test(value)) {
      throw new CadreError(
        'InputInvalid',
        `Expected ${field} of the credentials to be ASCII without spaces, and not empty`,
      );
    }
  }
  return credentials;
}

function hasContent(status: number): boolean {
  return status === 200 || status === 206;
}

function outcomeOf({ status, headers }: Response, content: Uint8Array, region: string): Tried {
  const code = hasContent(status) ? '' : codeOf(content);
  if (hasContent(status) || status === 204 || status === 412 || (status === 404 && code !== 'NoSuchBucket')) {
    return { kind: 'answer', status, content, etag: headers.get('etag') ?? '' };
  }
  // 409: two clients are writing the same object, and neither has finished.
  const passing = status === 409 || status === 429 || (status >= 500 && status !== 501);
  const actual = regionOf(headers, content) ?? region;
  const hint =
    actual === region ? '' : `. The bucket is in the region ${actual}, not ${region}: set region=${actual}`;
  return {
    kind: 'failed',
    reason: `${status} ${code}`.trim() + hint,
    passing: passing || code === 'RequestTimeout',
  };
}

/** Returns the bucket's region if an error response names it: in a header, the body or a redirect. */
function regionOf(headers: Headers, content: Uint8Array): string | undefined {
  const body = Buffer.from(content).toString('utf8');
  const target = headers.get('location') ?? /<Endpoint>([^<]*)</.exec(body)?.[1] ?? '';
  const region =
    headers.get('x-amz-bucket-region') ??
    /<Region>([^<]*)</.exec(body)?.[1] ??
    /\bs3[.-]([a-z]{2}-[a-z-]+-\d)\.amazonaws\.com/.exec(target)?.[1];
  return region !== undefined && REGION.test(region) ? region : undefined;
}

function reasonOf(error: unknown): string {
  const { name, cause } = error as { name?: unknown; cause?: { code?: unknown } };
  if (name === 'TimeoutError') return 'no answer in time';
  return typeof cause?.code === 'string' ? `it cannot be reached (${cause.code})` : 'it cannot be reached';
}

/** Returns the code of an S3 error. The rest of the response may contain parts of the signed request. */
function codeOf(content: Uint8Array): string {
  return /<Code>([A-Za-z0-9.]{1,100})<\/Code>/.exec(Buffer.from(content).toString('utf8'))?.[1] ?? '';
}
