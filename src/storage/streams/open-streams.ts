import { join } from 'node:path';
import { CadreError } from '../../core/failures';
import { type ArtifactStore, FileArtifactStore } from '../artifact-store';
import type { Environment } from '../folders';
import { FileStreamStore } from './file-stream-store';
import { RecordStreamStore } from './record-stream-store';
import { RedisStreamStore } from './redis-stream-store';
import { STREAMS_FOLDER, type StreamStore } from './stream-store';

/**
 * Returns the stream store in `CADRE_STREAMS`. Default: a store in the folder or bucket of `artifacts`. Connects on
 * first use. The caller must close it. Throws InputInvalid.
 */
export function openStreams(artifacts: ArtifactStore, environment: Environment = process.env): StreamStore {
  const address = environment['CADRE_STREAMS'];
  if (address) {
    if (/^rediss?:\/\/./.test(address) && URL.canParse(address)) return new RedisStreamStore(address);
    // The message does not contain the address, because it may contain a password.
    throw new CadreError(
      'InputInvalid',
      'Expected CADRE_STREAMS to be redis://HOST:PORT, rediss://HOST:PORT or not set',
    );
  }
  return artifacts instanceof FileArtifactStore
    ? new FileStreamStore(join(artifacts.folder, STREAMS_FOLDER))
    : new RecordStreamStore(artifacts);
}
