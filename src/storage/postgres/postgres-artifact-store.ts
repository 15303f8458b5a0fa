import { CadreError } from '../../core/errors/failures';
import type { ArtifactReference } from '../../core/values/stored';
import { artifactPath, recordName, recordPath, referenceOf } from '../artifact-path';
import type { ArtifactStore, ListedRecord } from '../artifact-store';
import { findCopy } from '../copies/find-copy';
import { looksEncrypted } from '../encryption/keyring';
import { HEALTH, type StoreHealth } from '../store-health';
import type { Database } from './database';
import { Objects } from './objects';

/** A registered symbol, because a configuration may load another copy of this module. */
const MARK = Symbol.for('cadre.postgres.artifacts');

export function isPostgresStore(store: ArtifactStore): store is PostgresArtifactStore {
  return MARK in store;
}

/** An {@link ArtifactStore} in PostgreSQL. Operations reject with `ArtifactsUnavailable` during an outage. */
export class PostgresArtifactStore implements ArtifactStore {
  readonly [MARK] = true;
  private readonly objects: Objects;

  constructor(readonly database: Database) {
    this.objects = new Objects(database);
  }

  get [HEALTH](): StoreHealth {
    return this.database.health;
  }

  async put(content: Uint8Array): Promise<ArtifactReference> {
    const reference = await referenceOf(content);
    await this.objects.add(artifactPath(reference.artifact), content);
    return reference;
  }

  async get(reference: ArtifactReference): Promise<Uint8Array> {
    const { artifact } = reference;
    const content = await this.objects.read(artifactPath(artifact));
    if (content === undefined) return (await findCopy(this, reference)) ?? this.throwMissing(reference);
    if ((await referenceOf(content)).artifact === artifact) return content;
    // The next attempt with this content then writes it again.
    await this.objects.remove(artifactPath(artifact));
    throw new CadreError('ArtifactMissing', `Artifact ${artifact} in ${this.database.location} was changed`);
  }

  async preview(reference: ArtifactReference, length: number): Promise<Uint8Array> {
    const readCopy = async (name: string): Promise<Uint8Array | undefined> => {
      const start = await this.objects.read(name, length);
      return start && !looksEncrypted(start) ? start : undefined;
    };
    const own = await this.objects.read(artifactPath(reference.artifact), length);
    return own ?? (await findCopy(this, reference, readCopy)) ?? this.throwMissing(reference);
  }

  async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const path = recordPath(name);
    const first = (await this.objects.add(path, content))
      ? Buffer.from(content)
      : await this.objects.read(path);
    if (first !== undefined) return first;
    throw new CadreError(
      'ArtifactsUnavailable',
      `${path} in ${this.database.location} existed but has been removed`,
    );
  }

  async recall(name: string): Promise<Uint8Array | undefined> {
    return this.objects.read(recordPath(name));
  }

  async *listRecords(folder: string): AsyncIterable<ListedRecord> {
    for await (const { name, writtenAt } of this.objects.list(recordPath(folder)))
      yield { name: recordName(name), writtenAt };
  }

  async removeRecords(folder: string): Promise<number> {
    return this.objects.removeBelow(recordPath(folder));
  }

  async removeRecord(name: string): Promise<void> {
    await this.objects.remove(recordPath(name));
  }

  private throwMissing({ artifact }: ArtifactReference): never {
    throw new CadreError('ArtifactMissing', `No artifact ${artifact} in ${this.database.location}`);
  }
}
