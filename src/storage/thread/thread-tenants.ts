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

  /** Returns true if the thread opens for `tenant`. Reads the turns only if no single record answers. */
  async opensFor(tenant: string): Promise<boolean> {
    const stored = await this.record.read();
    if (stored !== undefined) return opensFor(stored, tenant);
    return (await this.readAnnounced())?.tenant === tenant || opensFor(await this.readFromTurns(), tenant);
  }

  /** Takes two or three reads, for the list of `owner`. Without a record, it has only the tenant of the first message. */
  async readQuickly(owner: string): Promise<readonly string[]> {
    const [stored, announced] = await Promise.all([this.record.read(), this.announcement(owner).read()]);
    return (
      stored ?? listTenants([announced ?? (await new Claims(this.store, this.key).readFirst())?.request])
    );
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

  /** An import has no turn with a scope, so only the announcement has its tenant. */
  private async readAnnounced(): Promise<Announcement | undefined> {
    const owner = await new Transcript(this.store, this.key).owner.read();
    return owner === undefined ? undefined : this.announcement(owner).read();
  }

  private announcement(owner: string): JsonRecord<Announcement> {
    return new JsonRecord(this.store, announcementOf(ownedThreadRecord(this.team, owner, this.key)));
  }
}

export function listTenants(scopes: readonly ({ readonly tenant?: string } | undefined)[]): string[] {
  return [...new Set(scopes.flatMap((scope) => scope?.tenant ?? []))];
}
