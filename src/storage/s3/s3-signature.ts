/** Signs requests to S3. */
import { sign } from 'aws4';
import type { AwsCredentials } from './aws-credentials';

export interface UnsignedRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string> & { 'x-amz-content-sha256': string }>;
}

/** Returns the headers to send, without `Host`, which `fetch` sets itself. */
export function signS3Request(
  { method, url, headers }: UnsignedRequest,
  region: string,
  credentials: AwsCredentials,
): Record<string, string> {
  const request = {
    service: 's3',
    region,
    method,
    host: url.host,
    path: url.pathname + url.search,
    headers: { ...headers },
  };
  const { Host: _host, ...signed } = sign(request, credentials).headers as Record<string, string>;
  return signed;
}
