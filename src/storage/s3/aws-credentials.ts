/**
 * Finds AWS credentials. The credential chain is loaded on first use, with `require`,
 * because Jest cannot run `import()` of compiled packages.
 */
import type * as chain from '@aws-sdk/credential-provider-node';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Environment } from '../folders';

export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Only for temporary credentials. */
  readonly sessionToken?: string;
}

const UNAVAILABLE = 'AwsCredentialsUnavailable';

/**
 * Returns the keys in `environment`. Without keys, returns AWS's standard credential chain, which caches and
 * renews credentials. `environment` selects its profile and files; it reads other variables from the process.
 */
export function awsCredentials(environment: Environment): AwsCredentials | (() => Promise<AwsCredentials>) {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = environment;
  const sessionToken = environment['AWS_SESSION_TOKEN'];
  if (accessKeyId && secretAccessKey) {
    return { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) };
  }
  let provider: (() => Promise<AwsCredentials>) | undefined;
  return async () => {
    provider ??= (require('@aws-sdk/credential-provider-node') as typeof chain).defaultProvider({
      ...omitUndefined({
        profile: environment['AWS_PROFILE'] || undefined,
        filepath: environment['AWS_SHARED_CREDENTIALS_FILE'] || undefined,
        configFilepath: environment['AWS_CONFIG_FILE'] || undefined,
      }),
      // A running worker must see a later sign-in.
      ignoreCache: true,
    });
    return provider().catch((error: unknown) => {
      throw Object.assign(new Error(describe(error as Error)), { name: UNAVAILABLE });
    });
  };
}

/** True if `error` reports that the credential chain has found no credentials. */
export function lacksCredentials(error: unknown): error is Error {
  return (error as Error | undefined)?.name === UNAVAILABLE;
}

/** Omits the provider's message: it can quote secrets, and failures are stored in histories. */
function describe({ name, message }: Error): string {
  if (/\bsso\b/i.test(message)) return 'the AWS SSO session is not valid. Run `aws sso login`';
  return message.includes('from any providers')
    ? 'found no AWS credentials. Set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or run with an IAM role'
    : `cannot load the AWS credentials (${name}). Check them with \`aws sts get-caller-identity\``;
}
