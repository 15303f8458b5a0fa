/** Artifacts in an S3 bucket. `s3-bucket.ts` sends the requests, and `../artifact-path.ts` defines the keys. */
import { CadreError } from '../../core/errors/failures';
import type { ArtifactReference } from '../../core/values/stored';
import { artifactPath, recordName, recordPath, referenceOf } from '../artifact-path';
import type { ArtifactStore, ListedRecord } from '../artifact-store';
import { S3Bucket, type S3BucketOptions } from './s3-bucket';
import { HEALTH, type StoreHealth } from '../store-health';
import { findCopy } from '../copies/find-copy';
import { looksEncrypted } from '../encryption/keyring';

export type { S3Credentials } from './s3-bucket';
export type S3ArtifactStoreOptions = S3BucketOptions;

const PARALLEL_REMOVALS = 32;

/**
 * An {@link ArtifactStore} in an S3 bucket, or on a compatible server that supports `If-None-Match` for PUT.
 * Needs the permissions `s3:GetObject`, `s3:PutObject` and `s3:ListBucket`. Without the last one, S3 reports
 * a missing object as forbidden. Deletions also need `s3:DeleteObject`, and workers need it for `knowledge/`,
 * `copies/` and the uploads in `owners/`.
 *
 * Operations reject with CadreError `ArtifactsUnavailable` if the server cannot be reached or denies access.
 */
export class S3ArtifactStore implements ArtifactStore {
  /** Address of the store, for messages. */
  readonly location: string;
  private readonly bucket: S3Bucket;

  /** Throws InputInvalid. */
  constructor(options: S3ArtifactStoreOptions) {
    this.bucket = new S3Bucket(options, 'ArtifactsUnavailable');
    this.location = this.bucket.location;
  }

  /** @internal */
  get [HEALTH](): StoreHealth {
    return this.bucket.health;
  }

  async put(content: Uint8Array): Promise<ArtifactReference> {
    const reference = await referenceOf(content);
    await this.bucket.write(artifactPath(reference.artifact), content);
    return reference;
  }

  async get(reference: ArtifactReference): Promise<Uint8Array> {
    const { artifact, bytes } = reference;
    const content = (await this.bucket.read(artifactPath(artifact), bytes))?.content;
    if (content === undefined) {
      const copy = await findCopy(this, reference);
      if (copy !== undefined) return copy;
      throw new CadreError('ArtifactMissing', `No artifact ${artifact} in ${this.location}`);
    }
    if ((await referenceOf(content)).artifact !== artifact) {
      throw new CadreError('ArtifactMissing', `Artifact ${artifact} in ${this.location} was changed`);
    }
    return content;
  }

  async preview(reference: ArtifactReference, length: number): Promise<Uint8Array> {
    const { artifact, bytes } = reference;
    // S3 rejects a range of an empty object.
    if (bytes <= length) return this.get(reference);
    const readCopy = async (name: string): Promise<Uint8Array | undefined> => {
      const start = await this.bucket.readStart(name, length);
      return start && !looksEncrypted(start) ? start : undefined;
    };
    const content =
      (await this.bucket.readStart(artifactPath(artifact), length)) ??
      (await findCopy(this, reference, readCopy));
    if (content !== undefined) return content;
    throw new CadreError('ArtifactMissing', `No artifact ${artifact} in ${this.location}`);
  }

  async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const path = recordPath(name);
    if ((await this.bucket.write(path, content, { 'if-none-match': '*' })) !== undefined) return content;
    const standing = await this.bucket.read(path);
    if (standing === undefined) {
      throw this.bucket.unavailable('write', path, 'it existed but has been removed');
    }
    return standing.content;
  }

  /** Tests conditional writes, and returns the required headers that the server ignores. Throws ConfigInvalid if it refuses one. */
  ignoredConditions(): Promise<readonly string[]> {
    return this.bucket.ignoredConditions(['If-None-Match']);
  }

  async recall(name: string): Promise<Uint8Array | undefined> {
    return (await this.bucket.read(recordPath(name)))?.content;
  }

  async *listRecords(folder: string): AsyncIterable<ListedRecord> {
    for await (const page of this.bucket.list(recordPath(folder)))
      yield* page.map(({ name, writtenAt }) => ({ name: recordName(name), writtenAt }));
  }

  async removeRecords(folder: string): Promise<number> {
    let removed = 0;
    for await (const page of this.bucket.list(recordPath(folder))) {
      const names = page.map(({ name }) => name);
      while (names.length > 0)
        await Promise.all(names.splice(0, PARALLEL_REMOVALS).map((name) => this.bucket.remove(name)));
      removed += page.length;
    }
    return removed;
  }

  async removeRecord(name: string): Promise<void> {
    await this.bucket.remove(recordPath(name));
  }
}
