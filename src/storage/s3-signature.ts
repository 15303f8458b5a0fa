/** AWS Signature Version 4 for S3. `aws4fetch` signs with Web Crypto, which costs too much CPU for each record. */
import { createHmac } from 'node:crypto';
import { unescape } from 'node:querystring';
import { omitUndefined } from '../core/omit-undefined';
import { digest } from '../util/digest';
import type { AwsCredentials } from './aws-credentials';

const ALGORITHM = 'AWS4-HMAC-SHA256';

export interface UnsignedRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string> & { 'x-amz-content-sha256': string }>;
}

/** Returns the headers to send. */
type Sign = (request: UnsignedRequest, credentials: AwsCredentials, now?: Date) => Record<string, string>;

/** Returns a function that signs requests. It keeps its key until the day or the secret changes. */
export function createS3Signer(region: string): Sign {
  let last: { readonly secret: string; readonly scope: string; readonly key: Buffer } | undefined;
  return (
    { method, url, headers },
    { accessKeyId, secretAccessKey: secret, sessionToken },
    now = new Date(),
  ) => {
    const time = now.toISOString().replace(/[:-]|\.\d{3}/g, '');
    const scope = `${time.slice(0, 8)}/${region}/s3/aws4_request`;
    if (last?.secret !== secret || last.scope !== scope)
      last = { secret, scope, key: scope.split('/').reduce<Buffer>(hmac, Buffer.from(`AWS4${secret}`)) };
    const sent = {
      ...headers,
      'x-amz-date': time,
      ...omitUndefined({ 'x-amz-security-token': sessionToken }),
    };
    const signed = Object.entries({ ...sent, host: url.host })
      .map(([name, value]) => [name.toLowerCase(), value] as const)
      // A proxy may change the range.
      .filter(([name]) => name !== 'range')
      .sort(compareNames);
    const names = signed.map(([name]) => name).join(';');
    const canonical = [
      method,
      encode(unescape(url.pathname)).replaceAll('%2F', '/'),
      [...url.searchParams]
        .sort(compareNames)
        .map((pair) => pair.map(encode).join('='))
        .join('&'),
      signed.map(([name, value]) => `${name}:${value}\n`).join(''),
      names,
      headers['x-amz-content-sha256'],
    ].join('\n');
    const signature = hmac(last.key, [ALGORITHM, time, scope, digest(canonical)].join('\n')).toString('hex');
    const authorization = `${ALGORITHM} Credential=${accessKeyId}/${scope}, SignedHeaders=${names}, Signature=${signature}`;
    return { ...sent, authorization };
  };
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
}

function compareNames([one]: readonly [string, string], [other]: readonly [string, string]): number {
  return one < other ? -1 : 1;
}

/** Escapes all characters except the unreserved ones of RFC 3986. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
