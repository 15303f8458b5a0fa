/** The saved knowledge that the work of a tenant sees: the tenant's own, and the team's under the shared names. */
import type { Envelope } from '../../core/attempt/envelope';
import { ReplicaState } from '../../core/crdt/replica';
import { type TenantOperation, notMigrated } from '../../core/crdt/tenant-knowledge';
import type { Change } from '../../core/task/step-changes';
import { boundaryOf } from '../../core/task/tenant-boundary';
import type { ArtifactStore } from '../../storage/artifact-store';
import { EarlierNames, type TeamNames } from '../../storage/knowledge/earlier-names';
import { TenantStore } from '../../storage/knowledge/tenant-store';
import { ownerOfRoot } from '../../storage/owner-folder';
import { UNSAVED } from './knowledge-draft';

/** The part of a step's first read that replaces a copy of the tenant's knowledge. */
export interface TenantRead {
  readonly version: number;
  /** The names that all tenants shared. */
  readonly shared: readonly string[];
  /** The names that waited for a person. See `EarlierNames`. */
  readonly undecided: readonly string[];
}

type ReadTeam = () => Promise<ReplicaState>;

export class TenantView {
  private readonly tenant: string;
  private readonly store: TenantStore;
  private undecided: readonly string[] = [];

  /** `end` ends the attempt with an error, even if the agent catches that. */
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly team: TeamNames,
    private readonly envelope: Envelope,
    private readonly end?: (error: unknown) => void,
  ) {
    this.tenant = boundaryOf(envelope);
    this.store = new TenantStore(artifacts, team.team, this.tenant);
  }

  private get shared(): readonly string[] {
    return this.team.sharedNames ?? [];
  }

  async readLatest(readTeam: ReadTeam): Promise<ReplicaState> {
    // A migration copies the entries before it records its decision, so the names must be read first.
    this.undecided = await this.listUndecided();
    const [{ replica }, shared] = await Promise.all([this.store.read(), this.readShared(readTeam)]);
    return replica.overlay(shared, this.shared);
  }

  /** Returns the team's entries under the shared names. */
  async readShared(readTeam: ReadTeam): Promise<ReplicaState> {
    const none = ReplicaState.create(UNSAVED);
    return this.shared.length === 0 ? none : none.overlay(await readTeam(), this.shared);
  }

  /** Returns the present version, which later attempts of the step can read again. */
  async pin(): Promise<TenantRead> {
    const undecided = await this.listUndecided();
    return { version: await this.store.pin(ownerOfRoot(this.envelope.root)), shared: this.shared, undecided };
  }

  /**
   * Returns the knowledge of a first read. `shared`: the result of {@link readShared} at that time. `readLater` returns
   * the first read after the migration of a name, which the step could not use before.
   */
  async readPinned(
    read: TenantRead,
    shared: ReplicaState,
    readLater: (name: string) => Promise<{ read: TenantRead; shared: ReplicaState }>,
  ): Promise<ReplicaState> {
    let replica = await this.load(read, shared);
    if (read.undecided.length === 0) return replica;
    const undecided = await this.listUndecided();
    this.undecided = read.undecided.filter((name) => undecided.includes(name));
    for (const name of read.undecided.filter((one) => !undecided.includes(one))) {
      const later = await readLater(name);
      replica = replica.overlay(await this.load(later.read, later.shared), [name]);
    }
    return replica;
  }

  /** Ends the attempt if the tenant may lack its entries under `name`. An empty set could make it pay an invoice again. */
  checkName(name: string): void {
    if (!this.undecided.includes(name)) return;
    const error = notMigrated(name, this.tenant);
    this.end?.(error);
    throw error;
  }

  /** Adds the field with which the task's save finds the owner of each change. */
  route(changes: readonly Change[]): (Change & TenantOperation)[] {
    return changes.map((change) =>
      change.user === undefined && this.shared.includes(change.name) ? { ...change, isShared: true } : change,
    );
  }

  private async load({ version, shared: names }: TenantRead, shared: ReplicaState): Promise<ReplicaState> {
    return (await this.store.readVersion(version)).overlay(shared, names);
  }

  private listUndecided(): Promise<string[]> {
    return new EarlierNames(this.artifacts, this.team).listUndecided({ tenant: this.tenant });
  }
}
