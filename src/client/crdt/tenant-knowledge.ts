/** Reads, clears and deletes the knowledge of one tenant. It needs only the artifact store, and no worker. */
import { randomUUID } from 'node:crypto';
import {
  type CollectionSize,
  type KnowledgeSize,
  measureCollection,
  measureKnowledge,
} from '../../core/crdt/knowledge-size';
import type { Team } from '../../core/crdt/replicas/replicas';
import { TENANT_MAXIMUM_BYTES } from '../../core/crdt/tenant-knowledge';
import { inputInvalid } from '../../core/errors/failures';
import { readScope } from '../../core/task/task-scope';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ArtifactStore } from '../../storage/artifact-store';
import { TenantStore } from '../../storage/knowledge/tenant-store';
import { type ClearOptions, checkClearArguments, findPlace } from './clear-collection';
import { type CrdtStatus, listCrdts } from './knowledge-status';

/** The knowledge of one tenant, by named CRDT. It does not include the names that all tenants share. */
export interface TenantKnowledgeStatus {
  readonly tenant: string;
  readonly crdts: readonly CrdtStatus[];
  readonly size: KnowledgeSize;
  /** Time of the last deletion, in ms since 1970. Absent if there was none. */
  readonly deletedAt?: number;
}

/** All methods throw ArtifactsUnavailable. */
export class TenantKnowledge {
  private readonly store: TenantStore;
  /** @internal Rejects if the client may not delete. */
  beforeDelete?: () => Promise<void>;

  /** Throws InputInvalid. */
  constructor(
    artifacts: ArtifactStore,
    team: Team,
    private readonly tenant: string,
  ) {
    if (readScope({ tenant }).tenant === undefined) throw inputInvalid('the tenant', 'a name', tenant);
    this.store = new TenantStore(artifacts, team, tenant);
  }

  /** Returns everything that is saved. An unknown tenant has no CRDTs. */
  async read(): Promise<TenantKnowledgeStatus> {
    const { replica, version } = await this.store.read();
    return {
      tenant: this.tenant,
      crdts: listCrdts(replica.knowledge, () => false),
      size: measureKnowledge(replica.knowledge, TENANT_MAXIMUM_BYTES),
      ...omitUndefined({ deletedAt: version.deletedAt }),
    };
  }

  /**
   * Empties the set, map, log, counter or register `name`. It cannot be undone. Concurrent writes stay. Returns the size
   * of the removed entries, or undefined if there are none. Throws InputInvalid.
   */
  async clear(name: string, options: ClearOptions = {}): Promise<CollectionSize | undefined> {
    checkClearArguments(name, options);
    const { knowledge } = (await this.store.read()).replica;
    const place = findPlace(knowledge, name, options.type);
    if (place === undefined) return undefined;
    if (options.dryRun !== true) {
      await this.store.write({
        id: randomUUID(),
        change: (replica) => replica.write(place, { replaces: [...replica.entries(place)] }, Date.now()),
      });
    }
    return measureCollection(knowledge, place);
  }

  /**
   * Removes all values and their earlier versions from the store. Running tasks still save their changes, and the tasks
   * that have used a value keep it until you delete them. Safe to repeat. Throws ConfigInvalid if the store cannot delete.
   */
  async delete(): Promise<void> {
    await this.beforeDelete?.();
    await this.store.delete(randomUUID());
  }
}
