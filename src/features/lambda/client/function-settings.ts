/** Reads the settings of an AWS Lambda function, with AWS's standard credential chain. */
import { isRecord } from '../../../core/values/json';
import { awsCredentials, awsSigner, lacksCredentials } from '../../../storage/s3/aws-credentials';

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
    const aws = awsSigner(typeof source === 'function' ? await source() : source, {
      service: 'lambda',
      region,
    });
    const response = await aws.fetch(url, { signal: AbortSignal.timeout(PATIENCE), redirect: 'error' });
    if (response.ok) return settingsOf(await response.json());
    const type = response.headers.get('x-amzn-errortype')?.split(':')[0];
    return `AWS answers ${type ?? response.status}`;
  } catch (error) {
    return lacksCredentials(error) ? error.message : 'AWS Lambda cannot be reached';
  }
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
