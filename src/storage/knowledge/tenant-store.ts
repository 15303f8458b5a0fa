/**
 * The knowledge of one tenant, in the folder `tenant-knowledge/TEAM/TENANT`. `delta-store.ts` has the format.
 *
 * 1. A step records only the version that it has read. So an old generation stays while a task refers to it: the record
 *    `data/G/readers/TASK` names that task, and is deleted with it. `prune-tenant-versions.ts` removes the other generations.
 * 2. A process caches the versions, so a read fetches only the new deltas. Steps and saves share a version, and hold only
 *    their own changes.
 * 3. Next to a large record `data/G/N`, the record `data/G/N.id` has the id of its last write.
 */
import { copyCollections } from '../../core/crdt/copy-collections';
import { type Knowledge, hasCollection } from '../../core/crdt/knowledge';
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
import type { ArtifactStore } from '../artifact-store';
import { type Owner, linkToOwner, ownerFolder } from '../owner-folder';
import { toRecord } from '../records/record-list';
import { type Delta, DeltaStore, type Head, type MakeChange, type Write, hashId } from './delta-store';
import {
  type CachedGeneration,
  type CachedVersion,
  findGeneration,
  forgetGeneration,
  keepGeneration,
} from './generation-cache';
import type { Receipt } from './receipts';

const DELTAS_PER_GENERATION = 64;
/** A version is `generation * VERSIONS_PER_GENERATION + deltas`. Records store versions, so never change it. */
const VERSIONS_PER_GENERATION = 1000;
const LARGE_RECORD_BYTES = 32 * 1024;

/** The running loads of generations that are not cached, by folder. */
const loads = new Map<string, Promise<unknown>>();
/** The end of this process's last write, by folder. Parallel writes would only compete for the same number. */
const lastWrites = new Map<string, Promise<unknown>>();

/** A cached version, with its generation. */
interface Read {
  readonly head: Readonly<Head>;
  readonly versions: CachedGeneration;
}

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

/** Returns the name of the receipt for the copy of the team's entries under `name` to the tenant in `folder`. */
export function migrationOf(folder: string, name: string): string {
  return `${folder}/migrations/${digest(name, 32)}`;
}

export class TenantStore extends DeltaStore {
  /** Also keeps its generation in the cache while a step uses this store. */
  private lastRead: Read | undefined;

  constructor(
    artifacts: ArtifactStore,
    team: Team | undefined,
    private readonly tenant: string,
    folder = `${tenantsFolder(team)}/${digest(boundaryOf({ tenant }), 32)}`,
  ) {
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

  /** Returns true if the tenant has entries under `name`, or has removed its last one. */
  async hasName(name: string): Promise<boolean> {
    return hasCollection((await this.read()).replica.knowledge, name) || this.hadEmptied(name);
  }

  /** Returns true if the tenant had removed its last entry under `name` in the version that was read last. */
  hadEmptied(name: string): boolean {
    return this.lastRead?.head.emptied.includes(hashId(name)) === true;
  }

  /** Applies a change once. Throws KnowledgeFull if it enlarges the knowledge beyond the limit, and ArtifactsUnavailable. */
  async write({ change, describe, refusals = [], ...write }: TenantWrite): Promise<void> {
    await this.append(write, (head, hasTried) => {
      try {
        const before = knowledgeBytes(head.replica.knowledge);
        const replica = head.replica.copy(head.replica.id);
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
      receipt: migrationOf(this.folder, name),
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

  /** A reader checks its cache with this small record, instead of fetching a large one again. */
  protected override async onRecord(name: string, bytes: number, id: string | undefined): Promise<void> {
    if (bytes > LARGE_RECORD_BYTES && id !== undefined)
      await this.artifacts.record(`${name}.id`, toRecord(id));
  }

  /** Reads at most `deltas` deltas. The result holds only its own changes to the cached version. */
  protected override async readGeneration(generation: number, deltas = Infinity): Promise<Head | undefined> {
    const read = await this.readCached(generation, deltas);
    this.lastRead = read;
    return read && layerHead(read.head);
  }

  private async readCached(generation: number, deltas: number): Promise<Read | undefined> {
    const folder = this.dataFolder(generation);
    for (;;) {
      const versions = findGeneration(folder);
      if (versions !== undefined) {
        const known = versions[Math.min(deltas, versions.length - 1)] as CachedVersion;
        const read = (await this.isStored(known))
          ? await this.advance(versions, known.head, deltas)
          : undefined;
        if (read !== undefined) return read;
        if (findGeneration(folder) === versions) forgetGeneration(folder);
      } else if (loads.has(folder)) await loads.get(folder)?.catch(() => undefined);
      else {
        const loading = this.load(generation, deltas).finally(() => loads.delete(folder));
        loads.set(folder, loading);
        return loading;
      }
    }
  }

  private async load(generation: number, deltas: number): Promise<Read | undefined> {
    const first = (await this.continuePrevious(generation)) ?? toVersion(await this.readSnapshot(generation));
    return first && this.advance([first], first.head, deltas);
  }

  /** Returns the start of `generation` from the cached one before it. They then share their values. */
  private async continuePrevious(generation: number): Promise<CachedVersion | undefined> {
    if (findGeneration(this.dataFolder(generation - 1)) === undefined) return undefined;
    // The snapshot does not depend on the earlier records, which may be damaged.
    const end = (await this.readCached(generation - 1, Infinity).catch(() => undefined))?.head;
    if (end?.isClosed !== true) return undefined;
    const first = toVersion({
      ...end,
      generation,
      replica: end.replica.flatten(),
      deltas: 0,
      isClosed: false,
    });
    return first && (await this.isStored(first)) ? first : undefined;
  }

  /** Reads the deltas after `known`, up to number `deltas`. Returns undefined if the cache has other ones. */
  private async advance(versions: CachedGeneration, known: Head, deltas: number): Promise<Read | undefined> {
    let head = known;
    while (!head.isClosed && head.deltas < deltas) {
      const content = await this.artifacts.recall(this.dataName(head.generation, head.deltas + 1));
      if (content === undefined) break;
      // A concurrent reader may have added the version.
      const cached = versions[head.deltas + 1]?.head;
      if (cached !== undefined && !namesLastWrite(content, cached)) return undefined;
      head = cached ?? layerHead(head);
      if (cached !== undefined) continue;
      this.addDelta(head, content);
      versions.push({ head, bytes: content.length });
    }
    keepGeneration(this.dataFolder(head.generation), versions);
    return { head, versions };
  }

  /** The store may have been deleted, restored or emptied, or be another one with the same names. */
  private async isStored({ head, bytes }: CachedVersion): Promise<boolean> {
    if (numberOf(head) === 0) return true;
    const name = this.dataName(head.generation, head.deltas);
    const small = bytes > LARGE_RECORD_BYTES ? await this.artifacts.recall(`${name}.id`) : undefined;
    const content = small ?? (await this.artifacts.recall(name));
    return content !== undefined && namesLastWrite(content, head);
  }
}

/** Returns true if a record has the id of the last write of `head`. It does not parse the record. */
function namesLastWrite({ buffer, byteOffset, length }: Uint8Array, { ids }: Head): boolean {
  const text = ids.length === 0 ? '"ids":[]' : JSON.stringify(ids.at(-1));
  return Buffer.from(buffer, byteOffset, length).includes(text);
}

function numberOf({ generation, deltas }: Pick<Head, 'generation' | 'deltas'>): number {
  return generation * VERSIONS_PER_GENERATION + deltas;
}

function splitVersion(version: number): [generation: number, deltas: number] {
  return [Math.floor(version / VERSIONS_PER_GENERATION), version % VERSIONS_PER_GENERATION];
}

/** Measures the collections once, so that the layers above them know their sizes. */
function toVersion(head: Head | undefined): CachedVersion | undefined {
  return head && { head, bytes: knowledgeBytes(head.replica.knowledge) };
}

function layerHead(head: Readonly<Head>): Head {
  return { ...head, replica: head.replica.layer() };
}
