/** Reads the settings of an AWS Lambda function, with AWS's standard credential chain. */
import type * as aws4 from 'aws4';
import { isRecord } from '../../../core/values/json';
import { type AwsCredentials, awsCredentials, lacksCredentials } from '../../../storage/s3/aws-credentials';

export interface FunctionSettings {
  /** Time limit of an invocation in seconds. */
  readonly timeout: number;
  /** Memory in MB. */
  readonly memory: number;
  readonly environment: Readonly<Record<string, string>>;
}

const PATIENCE = 10_000;

/** Returns the settings of the function `arn`, or the reason why they cannot be read. */
export async function readFunctionSettings(arn: string): Promise<FunctionSettings | string> {
  const source = awsCredentials(process.env);
  const [, , , region = '', , , name = '', version = ''] = arn.split(':');
  const endpoint =
    process.env['AWS_ENDPOINT_URL_LAMBDA'] ||
    process.env['AWS_ENDPOINT_URL'] ||
    `https://lambda.${region}.amazonaws.com`;
  const url = `${endpoint.replace(/\/$/, '')}/2015-03-31/functions/${name}?Qualifier=${version}`;
  try {
    const headers = signHeaders(new URL(url), region, typeof source === 'function' ? await source() : source);
    const response = await fetch(url, { headers, signal: AbortSignal.timeout(PATIENCE), redirect: 'error' });
    if (response.ok) return settingsOf(await response.json());
    const type = response.headers.get('x-amzn-errortype')?.split(':')[0];
    return `AWS answers ${type ?? response.status}`;
  } catch (error) {
    return lacksCredentials(error) ? error.message : 'AWS Lambda cannot be reached';
  }
}

function signHeaders(url: URL, region: string, credentials: AwsCredentials): Record<string, string> {
  const { sign } = require('aws4') as typeof aws4;
  const request = { service: 'lambda', region, host: url.host, path: url.pathname + url.search };
  // `fetch` sets the host itself.
  const { Host: _host, ...headers } = sign(request, credentials).headers as Record<string, string>;
  return headers;
}

function settingsOf(answer: unknown): FunctionSettings {
  const configuration = isRecord(answer) && isRecord(answer['Configuration']) ? answer['Configuration'] : {};
  const { Timeout: timeout, MemorySize: memory, Environment: environment } = configuration;
  const variables =
    isRecord(environment) && isRecord(environment['Variables']) ? environment['Variables'] : {};
  return {
    timeout: Number(timeout),
    memory: Number(memory),
    environment: Object.fromEntries(
      Object.entries(variables).map(([variable, value]) => [variable, String(value)]),
    ),
  };
}
