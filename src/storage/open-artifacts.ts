import { CadreError } from '../core/errors/failures';
import { type ArtifactStore, FileArtifactStore } from './artifact-store';
import { awsCredentials } from './s3/aws-credentials';
import { encryptArtifacts } from './encryption/encrypt-artifacts';
import { type Keyring, openKeyring } from './encryption/keyring';
import { type Environment, artifactsFolder } from './folders';
import { isPostgresAddress } from './postgres/address';
import { openDatabase } from './postgres/database';
import { PostgresArtifactStore } from './postgres/postgres-artifact-store';
import { S3ArtifactStore } from './s3/s3-artifact-store';
import type { S3BucketOptions } from './s3/s3-bucket';

const FORM = 's3://BUCKET/PREFIX?endpoint=URL&region=REGION';

/**
 * Returns the artifact store in `CADRE_ARTIFACTS`: a folder, `postgres://USER:PASSWORD@HOST/DATABASE`, or
 * `s3://BUCKET/PREFIX?endpoint=URL&region=REGION`, of which only the bucket is required. Default: the folder
 * `artifacts` in the data folder.
 *
 * For S3, the default region is `AWS_REGION` or `AWS_DEFAULT_REGION`. The credentials come from AWS's
 * standard chain: variables, profiles, SSO, or the role of the container or instance.
 *
 * `keyring` encrypts the store. Default: the keys in `CADRE_ENCRYPTION_KEYS`. Throws InputInvalid and ConfigInvalid.
 */
export function openArtifacts(
  environment: Environment = process.env,
  keyring: Keyring | undefined = openKeyring(undefined, environment),
): ArtifactStore {
  const own = environment['CADRE_ARTIFACTS'];
  if (isPostgresAddress(own))
    return encryptArtifacts(new PostgresArtifactStore(openDatabase('CADRE_ARTIFACTS', own)), keyring);
  const store = own?.startsWith('s3:')
    ? new S3ArtifactStore(bucketOf('CADRE_ARTIFACTS', own, environment))
    : new FileArtifactStore(artifactsFolder(environment));
  return encryptArtifacts(store, keyring);
}

/** Parses the S3 address in the environment variable `variable`. Throws InputInvalid. */
export function bucketOf(
  variable: 'CADRE_ARTIFACTS' | 'CADRE_LEDGER',
  address: string,
  environment: Environment,
): S3BucketOptions {
  const invalid = (expected: string): CadreError =>
    new CadreError('InputInvalid', `Expected ${variable} ${expected}`);
  const url = URL.canParse(address) ? new URL(address) : undefined;
  // Error messages do not contain the address, because it may contain credentials.
  const path = variable === 'CADRE_LEDGER' ? 'a file' : 'a folder';
  if (url === undefined || url.host === '') throw invalid(`to be ${path} or ${FORM}`);
  if (url.username !== '' || url.password !== '') {
    throw invalid('without credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  }
  const unknown = [...url.searchParams.keys()].filter((key) => key !== 'endpoint' && key !== 'region');
  if (unknown.length > 0) throw invalid(`to be ${FORM}, without ${unknown.join(', ')}`);
  const endpoint = url.searchParams.get('endpoint');
  const region =
    url.searchParams.get('region') || environment['AWS_REGION'] || environment['AWS_DEFAULT_REGION'];
  return {
    bucket: url.host,
    prefix: url.pathname.replace(/^\/|\/$/g, ''),
    ...(endpoint ? { endpoint } : {}),
    ...(region ? { region } : {}),
    credentials: awsCredentials(environment),
  };
}
