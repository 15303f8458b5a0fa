import { join } from 'node:path';
import { CadreError } from '../../core/errors/failures';
import { type ArtifactStore, FileArtifactStore } from '../artifact-store';
import { encryptArtifacts } from '../encryption/encrypt-artifacts';
import { encryptStreams } from '../encryption/encrypt-streams';
import { type Keyring, openKeyring } from '../encryption/keyring';
import { layersOf } from '../encryption/overlay';
import type { Environment } from '../folders';
import { isPostgresAddress } from '../postgres/address';
import { openDatabase } from '../postgres/database';
import { isPostgresStore } from '../postgres/postgres-artifact-store';
import { FileStreamStore } from './file-stream-store';
import { PostgresStreamStore } from './postgres-stream-store';
import { RecordStreamStore } from './record-stream-store';
import { openRedisStreams } from './redis-stream-store';
import { STREAMS_FOLDER, type StreamStore } from './stream-store';

/**
 * Returns the stream store in `CADRE_STREAMS`. Default: a store in the folder, bucket or database of `artifacts`. Connects on
 * first use. The caller must close it. `keyring` encrypts it. Default: the keyring of `artifacts`, or the keys in
 * `CADRE_ENCRYPTION_KEYS`. Throws InputInvalid and ConfigInvalid.
 */
export function openStreams(
  artifacts: ArtifactStore,
  environment: Environment = process.env,
  keyring: Keyring | undefined = layersOf(artifacts).keyring ?? openKeyring(undefined, environment),
): StreamStore {
  const address = environment['CADRE_STREAMS'];
  if (isPostgresAddress(address))
    return encryptStreams(new PostgresStreamStore(openDatabase('CADRE_STREAMS', address)), keyring);
  if (address) {
    if (/^rediss?:\/\/./.test(address) && URL.canParse(address))
      return encryptStreams(openRedisStreams(address), keyring);
    // The message does not contain the address, because it may contain a password.
    throw new CadreError(
      'InputInvalid',
      'Expected CADRE_STREAMS to be redis://HOST:PORT, rediss://HOST:PORT, postgres://HOST/DATABASE or not set',
    );
  }
  if (isPostgresStore(artifacts)) return encryptStreams(new PostgresStreamStore(artifacts.database), keyring);
  return artifacts instanceof FileArtifactStore
    ? encryptStreams(new FileStreamStore(join(artifacts.folder, STREAMS_FOLDER)), keyring)
    : new RecordStreamStore(encryptArtifacts(artifacts, keyring));
}
