/** The saved knowledge that the work of a tenant sees: the tenant's own, and the team's under the shared names. */
import type { Envelope } from '../../core/attempt/envelope';
import { hasCollection } from '../../core/crdt/knowledge';
import { ReplicaState } from '../../core/crdt/replica';
import {
  type TenantOperation,
  copiedMeanwhile,
  notMigrated,
  notShared,
} from '../../core/crdt/tenant-knowledge';
import type { Change } from '../../core/task/step-changes';
import { boundaryOf } from '../../core/task/tenant-boundary';
import type { ArtifactStore } from '../../storage/artifact-store';
import { EarlierNames, type TeamNames } from '../../storage/knowledge/earlier-names';
import { isTeamOnly } from '../../storage/knowledge/team-only-names';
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
  /** The names whose entries the tenant had got from the team. Absent up to 0.8.0. */
  readonly copied?: readonly string[];
}

type Names = Required<Pick<TenantRead, 'undecided' | 'copied'>>;

type ReadTeam = () => Promise<ReplicaState>;

export class TenantView {
  private readonly tenant: string;
  private readonly store: TenantStore;
  /** The state of the names in the knowledge that was read last. */
  private names: Names | undefined;
  private readonly checks = new Map<string, Promise<void>>();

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
    this.names = await this.readNames();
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
    const names = await this.readNames();
    const version = await this.store.pin(ownerOfRoot(this.envelope.root));
    this.names ??= names;
    return { version, shared: this.shared, ...names };
  }

  /**
   * Returns the knowledge of a first read. `shared`: the result of {@link readShared} at that time. `readLater` returns
   * the first read after a name was migrated or shared, which the step could not use before.
   */
  async readPinned(
    read: TenantRead,
    shared: ReplicaState,
    readLater: (name: string) => Promise<{ read: TenantRead; shared: ReplicaState }>,
  ): Promise<ReplicaState> {
    let replica = await this.load(read, shared);
    const { undecided, copied } = (read.undecided.length === 0 && this.names) || (await this.readNames());
    this.names = { undecided: read.undecided.filter((name) => undecided.includes(name)), copied };
    const decided = read.undecided.filter((name) => !undecided.includes(name));
    const gained = [
      ...this.shared.filter((name) => !read.shared.includes(name)),
      ...copied.filter((name) => read.copied?.includes(name) === false),
    ].filter((name) => !hasCollection(replica.knowledge, name));
    for (const name of new Set([...decided, ...gained])) {
      const later = await readLater(name);
      replica = replica.overlay(await this.load(later.read, later.shared), [name]);
    }
    return replica;
  }

  /**
   * Ends the attempt if the tenant may lack entries under `name`. An empty set could make it pay an invoice again.
   * `isUnused`: the step sees no entry and no change under the name. Only then can the check take time.
   */
  checkName(name: string, isUnused: boolean): Promise<void> | undefined {
    if (this.names?.undecided.includes(name)) this.stop(notMigrated(name, this.tenant));
    if (!isUnused || this.shared.includes(name) || this.store.hadEmptied(name)) return undefined;
    const check = this.checks.get(name) ?? this.checkUnused(name);
    this.checks.set(name, check);
    check.catch(() => this.checks.delete(name));
    return check;
  }

  private async checkUnused(name: string): Promise<void> {
    const { artifacts, team, tenant } = this;
    if (this.names?.copied.includes(name)) return;
    const { copied, kept } = await new EarlierNames(artifacts, team).readDecisions(tenant);
    // Only the next attempt can see a copy that has arrived during this one.
    if (copied.includes(name)) this.stop(copiedMeanwhile(name, tenant));
    if (!kept.includes(name) && (await isTeamOnly(artifacts, team, tenant, name)))
      this.stop(notShared(name, tenant));
  }

  private stop(error: Error): never {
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

  private readNames(): Promise<Names> {
    return new EarlierNames(this.artifacts, this.team).describeTenant(this.tenant);
  }
}
