/**
 * The tenants for which a thread opens.
 *
 * 1. The first write that names a tenant stores it. A thread without a tenant opens for any.
 * 2. Releases up to 0.7.0 have stored none. Their threads open for each tenant of their turns and imports.
 */
import { boundaryOf } from '../../core/task/tenant-boundary';
import type { ArtifactStore } from '../artifact-store';
import { Claims } from './claims';
import { type Announcement, type Team, announcementOf, ownedThreadRecord } from './owner-index';
import { JsonRecord, Transcript, transcriptFolder } from './thread-store';
import { readTurnScopes } from './turn-scopes';

/** Returns true if a thread with `tenants` opens for a caller who names `tenant`. */
export function opensFor(tenants: readonly string[], tenant: string): boolean {
  return tenants.length === 0 || tenants.includes(boundaryOf({ tenant }));
}

export class ThreadTenants {
  readonly record: JsonRecord<readonly string[]>;

  constructor(
    private readonly store: ArtifactStore,
    private readonly team: Team,
    private readonly key: string,
  ) {
    this.record = new JsonRecord(store, `${transcriptFolder(key)}/tenants`);
  }

  /** Without a record, it takes one read per turn. */
  async read(): Promise<readonly string[]> {
    return (await this.record.read()) ?? this.readFromTurns();
  }

  /** Returns true if the thread opens for `tenant`. Reads the turns only if few records do not answer. */
  async opensFor(tenant: string): Promise<boolean> {
    const stored = await this.record.read();
    if (stored !== undefined) return opensFor(stored, tenant);
    return (await this.readFromEnds()).includes(tenant) || opensFor(await this.readFromTurns(), tenant);
  }

  /** Takes few reads. Without a record, it has only the tenants of the first and the last message. */
  async sample(): Promise<readonly string[]> {
    return (await this.record.read()) ?? this.readFromEnds();
  }

  /** Stores the tenants of the turns, or `tenant` if they have none. Returns the value of the first write. */
  async settle(tenant: string): Promise<readonly string[]> {
    const earlier = await this.readFromTurns();
    return this.record.write(earlier.length > 0 ? earlier : [boundaryOf({ tenant })]);
  }

  private async readFromTurns(): Promise<string[]> {
    const [announced, scopes] = await Promise.all([
      this.readAnnounced(),
      readTurnScopes(this.store, this.key),
    ]);
    return listTenants([announced, ...scopes]);
  }

  private async readFromEnds(): Promise<string[]> {
    const claims = new Claims(this.store, this.key);
    const [announced, first, last] = await Promise.all([
      this.readAnnounced(),
      claims.readFirst(),
      claims.readLast().then((id) => id && claims.read(id)),
    ]);
    return listTenants([announced, first?.request, last?.request]);
  }

  /** An import has no turn with a scope, so only the announcement has its tenant. */
  private async readAnnounced(): Promise<Announcement | undefined> {
    const owner = await new Transcript(this.store, this.key).owner.read();
    if (owner === undefined) return undefined;
    const name = announcementOf(ownedThreadRecord(this.team, owner, this.key));
    return new JsonRecord<Announcement>(this.store, name).read();
  }
}

export function listTenants(scopes: readonly ({ readonly tenant?: string } | undefined)[]): string[] {
  return [...new Set(scopes.flatMap((scope) => scope?.tenant ?? []))];
}
