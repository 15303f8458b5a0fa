/**
 * The knowledge of one tenant, in the folder `tenant-knowledge/TEAM/TENANT`. `delta-store.ts` has the format.
 *
 * 1. A step records only the version that it has read. So an old generation stays while a task refers to it: the record
 *    `data/G/readers/TASK` names that task, and `prune-tenant-versions.ts` removes the other generations.
 * 2. A process caches the latest versions, so a read fetches only the new deltas.
 */
import type { Knowledge } from '../../core/crdt/knowledge';
import { type KnowledgeJson, encodeKnowledge } from '../../core/crdt/knowledge-json';
import type { ReplicaState } from '../../core/crdt/replica';
import { knowledgeBytes } from '../../core/crdt/replicas/knowledge-bytes';
import type { Team } from '../../core/crdt/replicas/replicas';
import { TENANT_MAXIMUM_BYTES } from '../../core/crdt/tenant-knowledge';
import { CadreError } from '../../core/errors/failures';
import type { UserVersion } from '../../core/task/step-changes';
import { boundaryOf } from '../../core/task/tenant-boundary';
import { omitUndefined } from '../../core/values/omit-undefined';
import { digest } from '../../util/digest';
import { scaleToHeap } from '../../util/scale-to-heap';
import type { ArtifactStore } from '../artifact-store';
import { type Owner, ownerFolder } from '../owner-folder';
import { toRecord } from '../records/record-list';
import { type Change, type Delta, DeltaStore, type Head, hashId } from './delta-store';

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

export interface TenantWrite {
  /** The same for each try of this write. */
  readonly id: string;
  /** Changes a copy of the knowledge, and returns the delta. Runs for each try, and only the last one takes effect. */
  change(replica: ReplicaState): Knowledge;
  /** Runs before a try is stored. `lastWrite` is the version that the try changes. */
  onTry?(version: UserVersion): Promise<void>;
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
      await this.artifacts.record(
        `${this.dataFolder(head.generation)}/readers/${digest(task, 32)}`,
        toRecord(task),
      );
    }
    return version;
  }

  /** Returns the knowledge at `version`, or the present knowledge if a deletion has removed that version. */
  async readVersion(version: number): Promise<ReplicaState> {
    const head = await this.readGeneration(...splitVersion(version));
    return head !== undefined && numberOf(head) === version ? head.replica : (await this.read()).replica;
  }

  /** Returns true if the write `id` has changed `version`. Unlike {@link write}, it also recognises an old write. */
  async hasWritten(id: string, version: number): Promise<boolean> {
    const [generation, deltas] = splitVersion(version);
    return (await this.recall<Delta>(generation, deltas + 1))?.id === hashId(id);
  }

  /** Applies a change once. Throws KnowledgeFull if it enlarges the knowledge beyond the limit, and ArtifactsUnavailable. */
  write(write: TenantWrite): Promise<void> {
    return this.append(write.id, async (head) => {
      const replica = head.replica.copy(head.replica.id);
      const before = knowledgeBytes(replica.knowledge);
      const delta = write.change(replica);
      if (delta.context.size === 0) return undefined;
      this.checkSize(before, knowledgeBytes(replica.knowledge));
      await write.onTry?.({ lastWrite: numberOf(head), ...omitUndefined({ deletedAt: head.deletedAt }) });
      return { knowledge: encodeKnowledge(delta) };
    });
  }

  private checkSize(before: number, after: number): void {
    if (after <= Math.max(before, TENANT_MAXIMUM_BYTES)) return;
    throw new CadreError(
      'KnowledgeFull',
      `The knowledge of the tenant "${this.tenant}" would have ${after} bytes; the limit is ${TENANT_MAXIMUM_BYTES}. Remove entries first`,
    );
  }

  protected override async append(
    name: string,
    make: (head: Head) => Promise<Change> | Change,
  ): Promise<void> {
    const writing = (lastWrites.get(this.folder) ?? Promise.resolve()).then(() => super.append(name, make));
    const end = writing.catch(() => undefined);
    lastWrites.set(this.folder, end);
    await end;
    if (lastWrites.get(this.folder) === end) lastWrites.delete(this.folder);
    return writing;
  }

  protected override toRemoval(knowledge: KnowledgeJson): Change {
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
