import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CadreError } from '../../../core/errors/failures';
import type { Keyring } from '../../../storage/encryption/keyring';
import { FileLedger } from '../../../storage/ledger/file-ledger';
import { type Environment, artifactsFolder, ledgerFile } from '../../../storage/folders';
import { bucketOf } from '../../../storage/open-artifacts';
import { isPostgresAddress } from '../../../storage/postgres/address';
import { NOTES_FOLDER } from '../../../storage/postgres/schema';
import { S3Bucket } from '../../../storage/s3/s3-bucket';
import { STREAMS_FOLDER } from '../../../storage/streams/stream-store';
import { actionPath, encodeAction } from '../../../storage/ledger/versioned-ledger';
import type { Entries, Entry } from './entry';
import { listFolder } from './list-folder';

const STORED_PATH = /^(_(?=[0-9a-f]{2}(\/|$)))?[a-z0-9][a-z0-9._-]*(\/[a-z0-9][a-z0-9._-]*)*$/;
/** A ledger may have its own prefix below that of the artifacts. */
const ACTION_PATH = /(^|\/)effects\/[0-9a-f]{2}\/[0-9a-f]{62}\.json$/;
const TEMPORARY_FILE = /\.[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\.part$/;

/** Folders of live output, of workers' notes and of the probes of `cadre doctor`, which a move ignores on both sides. */
export const IGNORED_FOLDERS = [STREAMS_FOLDER, NOTES_FOLDER, 'doctor'];
export const IGNORED_ACTION = actionPath('doctor');

/** The artifact store and the ledger that a worker with the same variables uses. A move never changes their data. */
export class Source {
  readonly location: string;
  /** False if `CADRE_LEDGER` is in PostgreSQL already. */
  readonly movesLedger: boolean;
  /** Locations of the ledgers that exist. Workers with a bucket also read the file that they had before. */
  readonly ledgers: readonly string[];
  readonly ledgerFile: string;
  private readonly bucket: S3Bucket | undefined;
  private readonly ledgerBucket: S3Bucket | undefined;
  private readonly fileLedger: FileLedger | undefined;

  /** Throws InputInvalid. */
  constructor(
    private readonly environment: Environment,
    private readonly keyring: Keyring | undefined,
  ) {
    const { CADRE_ARTIFACTS: artifacts, CADRE_LEDGER: ledger } = environment;
    if (isPostgresAddress(artifacts))
      throw new CadreError(
        'InputInvalid',
        'Expected CADRE_ARTIFACTS to be the folder or bucket to move from, got a database. Change it only after the move',
      );
    this.bucket = openBucket('CADRE_ARTIFACTS', environment);
    this.location = this.bucket?.location ?? artifactsFolder(environment);
    this.movesLedger = !isPostgresAddress(ledger);
    this.ledgerBucket = ledger ? openBucket('CADRE_LEDGER', environment) : this.bucket;
    const isFile = this.movesLedger && this.ledgerBucket === undefined;
    this.ledgerFile = ledgerFile({ ...environment, CADRE_LEDGER: isFile ? ledger : undefined });
    this.fileLedger =
      this.movesLedger && existsSync(this.ledgerFile) ? new FileLedger(this.ledgerFile) : undefined;
    this.ledgers = [this.ledgerBucket?.location, this.fileLedger?.path].filter((one) => one !== undefined);
  }

  async list(): Promise<Entries> {
    const actions = new Map<string, Entry>();
    for await (const entry of this.listActions()) actions.set(entry.path, entry);
    actions.delete(IGNORED_ACTION);
    const objects = new Map<string, Entry>();
    for await (const entry of this.listObjects()) objects.set(entry.path, entry);
    return { actions, objects };
  }

  /** Returns false if `CADRE_ARTIFACTS` names a place that no worker has used. */
  async exists(): Promise<boolean> {
    if (this.bucket === undefined) return !this.environment['CADRE_ARTIFACTS'] || existsSync(this.location);
    for await (const page of this.bucket.list('')) if (page.length > 0) return true;
    return false;
  }

  async close(): Promise<void> {
    await this.fileLedger?.close();
  }

  private listObjects(): AsyncIterable<Entry> {
    if (this.bucket !== undefined) return listBucket(this.bucket, '', isObject);
    // No deletion would reach the effects in a copy of the ledger's file.
    const isLedger = (path: string): boolean =>
      join(this.location, path).replace(/-(wal|shm)$/, '') === this.ledgerFile;
    return listFolder(this.location, this.keyring, (path) => isObject(path) && !isLedger(path));
  }

  /** The bucket comes last, because its version of an action replaces that of the file. */
  private async *listActions(): AsyncGenerator<Entry> {
    const { fileLedger, ledgerBucket } = this;
    if (fileLedger !== undefined) {
      for (const action of await fileLedger.listActions()) {
        const read = async (): Promise<Buffer> =>
          Buffer.from(encodeAction(action, await fileLedger.recordOf(action)));
        yield { path: actionPath(action), bytes: 0, read };
      }
    }
    if (ledgerBucket === undefined) return;
    for await (const { writtenAt: _, ...entry } of listBucket(ledgerBucket, 'effects', (path) =>
      ACTION_PATH.test(path),
    ))
      yield entry;
  }
}

function isObject(path: string): boolean {
  const isIgnored = IGNORED_FOLDERS.some((folder) => path.startsWith(`${folder}/`));
  return STORED_PATH.test(path) && !isIgnored && !TEMPORARY_FILE.test(path) && !ACTION_PATH.test(path);
}

function openBucket(
  variable: 'CADRE_ARTIFACTS' | 'CADRE_LEDGER',
  environment: Environment,
): S3Bucket | undefined {
  const address = environment[variable];
  if (!address?.startsWith('s3:')) return undefined;
  const outage = variable === 'CADRE_LEDGER' ? 'LedgerUnavailable' : 'ArtifactsUnavailable';
  return new S3Bucket(bucketOf(variable, address, environment), outage);
}

async function* listBucket(
  bucket: S3Bucket,
  folder: string,
  isWanted: (path: string) => boolean,
): AsyncGenerator<Entry> {
  for await (const page of bucket.list(folder)) {
    for (const { name: path, bytes, writtenAt } of page)
      if (isWanted(path))
        yield { path, bytes, writtenAt, read: async () => (await bucket.read(path, bytes))?.content };
  }
}
