import { S3Bucket, type S3BucketOptions } from './s3-bucket';
import { HEALTH, type StoreHealth } from '../store-health';
import { type ActionObjects, type ReadEarlier, VersionedLedger } from '../ledger/versioned-ledger';

/**
 * An effect ledger for workers on several machines, in an S3 bucket or on a compatible server that
 * supports `If-None-Match` and `If-Match` for PUT. Needs the same permissions as the artifact store.
 */
export class S3Ledger extends VersionedLedger {
  private readonly bucket: S3Bucket;

  /** `earlier`: reads an action without an object from an earlier ledger. Throws InputInvalid. */
  constructor(options: S3BucketOptions, earlier?: ReadEarlier) {
    const bucket = new S3Bucket(options, 'LedgerUnavailable');
    super(openActions(bucket), earlier);
    this.bucket = bucket;
  }

  /** @internal */
  get [HEALTH](): StoreHealth {
    return this.bucket.health;
  }

  /** Tests conditional writes, and returns the required headers that the server ignores. Throws ConfigInvalid if it refuses one. */
  ignoredConditions(): Promise<readonly string[]> {
    return this.bucket.ignoredConditions(['If-None-Match', 'If-Match']);
  }
}

function openActions(bucket: S3Bucket): ActionObjects {
  return {
    location: bucket.location,
    async read(path) {
      const found = await bucket.read(path);
      return found && { revision: found.etag, content: Buffer.from(found.content).toString('utf8') };
    },
    replace: (path, revision, content) =>
      bucket.write(
        path,
        Buffer.from(content),
        revision === undefined ? { 'if-none-match': '*' } : { 'if-match': revision },
      ),
  };
}
