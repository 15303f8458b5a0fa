/**
 * The knowledge of one tenant, in the folder `tenant-knowledge/TEAM/TENANT`. `delta-store.ts` has the format.
 *
 * 1. A step records only the version that it has read. So an old generation stays while a task refers to it: the record
 *    `data/G/readers/TASK` names that task, and is deleted with it. `prune-tenant-versions.ts` removes the other generations.
 * 2. A process caches the latest versions, so a read fetches only the new deltas.
 */
import { copyCollections } from '../../core/crdt/copy-collections';
import type { Knowledge } from '../../core/crdt/knowledge';
import { type KnowledgeJson, encodeKnowledge } from '../../core/crdt/knowledge-json';
import type { ReplicaState } from '../../core/crdt/replica';
import { knowledgeBytes } from '../../core/crdt/replicas/knowledge-bytes';
import type { Team } from '../../core/crdt/replicas/replicas';
import { TENANT_MAXIMUM_BYTES } from '../../core/crdt/tenant-knowledge';
import { CadreError, type FailureType, isCadreError } from '../../core/errors/failures';
import type { UserVersion } from '../../core/task/step-changes';
import { boundaryOf } from '../../core/task/tenant-boundary';
import { omitUndefined } from '../../core/values/omit-undefined';
import { digest } from '../../util/digest';
import { scaleToHeap } from '../../util/scale-to-heap';
import type { ArtifactStore } from '../artifact-store';
import { type Owner, linkToOwner, ownerFolder } from '../owner-folder';
import { toRecord } from '../records/record-list';
import { type Delta, DeltaStore, type Head, type MakeChange, type Write } from './delta-store';
import type { Receipt } from './receipts';

const DELTAS_PER_GENERATION = 64;
/** A version is `generation * VERSIONS_PER_GENERATION + deltas`. Records store versions, so never change it. */
const VERSIONS_PER_GENERATION = 1000;
const CACHE_MAXIMUM_BYTES = scaleToHeap(64 * 1024 * 1024);
/** Size of a cached version without its knowledge. */
const ENTRY_BYTES = 8 * 1024;

/** The versions that this process has read last, by folder and version. Their replicas never change. */
const cache = new Map<string, { readonly head: Readonly<Head>; readonly bytes: number }>();
let cachedBytes = 0;
/** The end of this process's last write, by folder. Parallel writes would only compete for the same number. */
const lastWrites = new Map<string, Promise<unknown>>();

export interface TenantWrite extends Write {
  /** Changes a copy of the knowledge, and returns the delta. Runs for each try, and only the last one takes effect. */
  readonly change: (replica: ReplicaState, hasTried: boolean) => Knowledge;
  /** Returns the reversals of the last change, for the receipt. Default: none. */
  readonly describe?: () => Receipt['reversals'];
  /** The failures that end the write with a refusal in its receipt, instead of being thrown. */
  readonly refusals?: readonly FailureType[];
}

/** Returns the folder with the knowledge of all tenants of a team. */
export function tenantsFolder(team: Team | undefined): string {
  return `tenant-knowledge/${digest(`${team?.namespace}\n${team?.cadre}`, 32)}`;
}

export class TenantStore extends DeltaStore {
  constructor(
    artifacts: ArtifactStore,
    team: Team | undefined,
    private readonly tenant: string,
  ) {
    const folder = `${tenantsFolder(team)}/${digest(boundaryOf({ tenant }), 32)}`;
    super(artifacts, { folder, owner: 'tenant', deltasPerGeneration: DELTAS_PER_GENERATION });
  }

  /** Returns the present version. It stays readable while the task `reader` is stored. */
  async pin(reader: Owner | undefined): Promise<number> {
    const head = await this.readHead(0);
    const version = numberOf(head);
    if (reader !== undefined && version > 0) {
      const task = ownerFolder(reader);
      const name = `${this.dataFolder(head.generation)}/readers/${digest(task, 32)}`;
      // A prune also removes a record that has lost its link.
      await Promise.all([
        linkToOwner(this.artifacts, reader, name),
        this.artifacts.record(name, toRecord(task)),
      ]);
    }
    return version;
  }

  /** Returns the knowledge at `version`, or the present knowledge if a deletion has removed that version. */
  async readVersion(version: number): Promise<ReplicaState> {
    const head = await this.readGeneration(...splitVersion(version));
    return head !== undefined && numberOf(head) === version ? head.replica : (await this.read()).replica;
  }

  /** Applies a change once. Throws KnowledgeFull if it enlarges the knowledge beyond the limit, and ArtifactsUnavailable. */
  async write({ change, describe, refusals = [], ...write }: TenantWrite): Promise<void> {
    await this.append(write, (head, hasTried) => {
      try {
        const replica = head.replica.copy(head.replica.id);
        const before = knowledgeBytes(replica.knowledge);
        const delta = change(replica, hasTried);
        if (delta.context.size === 0) return {};
        this.checkSize(before, knowledgeBytes(replica.knowledge));
        return { delta: { knowledge: encodeKnowledge(delta) }, reversals: describe?.() ?? [] };
      } catch (error) {
        if (!isCadreError(error) || !refusals.includes(error.type)) throw error;
        return { refusal: { type: error.type, message: error.message } };
      }
    });
  }

  /** Adds a copy of the team's collections with this name, once. Throws like {@link write}. */
  copyFromTeam(knowledge: Knowledge, name: string): Promise<void> {
    return this.write({
      id: `migrate\n${name}`,
      receipt: `${this.folder}/migrations/${digest(name, 32)}`,
      change: (replica) => copyCollections(knowledge, name, replica, Date.now()),
    });
  }

  private checkSize(before: number, after: number): void {
    if (after <= Math.max(before, TENANT_MAXIMUM_BYTES)) return;
    throw new CadreError(
      'KnowledgeFull',
      `The knowledge of the tenant "${this.tenant}" would have ${after} bytes; the limit is ${TENANT_MAXIMUM_BYTES}. Remove entries first`,
    );
  }

  protected override async append(write: Write, make: MakeChange): Promise<Write> {
    const writing = (lastWrites.get(this.folder) ?? Promise.resolve()).then(() => super.append(write, make));
    const end = writing.catch(() => undefined);
    lastWrites.set(this.folder, end);
    await end;
    if (lastWrites.get(this.folder) === end) lastWrites.delete(this.folder);
    return writing;
  }

  protected override versionBefore(head: Head): UserVersion {
    return { lastWrite: numberOf(head), ...omitUndefined({ deletedAt: head.deletedAt }) };
  }

  protected override findTry({ version }: Receipt): number | undefined {
    return version && splitVersion(version.lastWrite)[0];
  }

  protected override toRemoval(knowledge: KnowledgeJson): Omit<Delta, 'id'> {
    return { knowledge };
  }

  /** Running steps may still read the generation. */
  protected override remove(): Promise<void> {
    return Promise.resolve();
  }

  protected override async readGeneration(generation: number, deltas?: number): Promise<Head | undefined> {
    const head = await super.readGeneration(generation, deltas);
    if (head !== undefined && head.deltas > 0) keep(this.cacheKey(head), head);
    return head;
  }

  protected override async readStart(generation: number, deltas: number): Promise<Head | undefined> {
    for (let number = Math.min(deltas, DELTAS_PER_GENERATION); number > 0; number -= 1) {
      const key = this.cacheKey({ generation, deltas: number });
      const { head } = cache.get(key) ?? {};
      if (head === undefined) continue;
      // The store may have been restored or emptied, or be another one with the same names.
      if ((await this.recall<Delta>(generation, number))?.id === head.ids.at(-1)) return copyHead(head);
      forget(key);
    }
    return super.readStart(generation, deltas);
  }

  private cacheKey(head: Pick<Head, 'generation' | 'deltas'>): string {
    return `${this.folder} ${numberOf(head)}`;
  }
}

function numberOf({ generation, deltas }: Pick<Head, 'generation' | 'deltas'>): number {
  return generation * VERSIONS_PER_GENERATION + deltas;
}

function splitVersion(version: number): [generation: number, deltas: number] {
  return [Math.floor(version / VERSIONS_PER_GENERATION), version % VERSIONS_PER_GENERATION];
}

function copyHead(head: Readonly<Head>): Head {
  return { ...head, replica: head.replica.copy(head.replica.id) };
}

function keep(key: string, head: Head): void {
  const known = cache.get(key);
  const entry =
    known !== undefined && known.head.ids.at(-1) === head.ids.at(-1)
      ? known
      : { head: copyHead(head), bytes: knowledgeBytes(head.replica.knowledge) + ENTRY_BYTES };
  forget(key);
  cache.set(key, entry);
  cachedBytes += entry.bytes;
  for (const oldest of cache.keys()) {
    if (cachedBytes <= CACHE_MAXIMUM_BYTES) break;
    forget(oldest);
  }
}

function forget(key: string): void {
  cachedBytes -= cache.get(key)?.bytes ?? 0;
  cache.delete(key);
}
