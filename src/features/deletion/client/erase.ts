/**
 * Erases the threads and memories of one user.
 *
 * 1. Nothing changes before the tenants are known, because one name may mean different people in two tenants.
 * 2. Memories are deleted before the threads, which are the only record of their tenants. A turn may begin in between, so
 *    each thread checks them again once it has stopped.
 * 3. An erasure succeeds only if the owner's index has no thread left that it covers.
 */
import { orLostServer } from '../../../client/connection/lost-server';
import { describeOtherTeams } from '../../../client/other-teams';
import { countOf } from '../../../core/text/count-of';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { type TaskScope, readScope } from '../../../core/task/task-scope';
import { type DeletingStore, canDelete } from '../../../storage/owner-folder';
import { deletionMarkOf } from '../../../storage/thread/owner-index';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import { validId } from '../../thread/client/thread-client';
import { deleteThread, previewThreadDeletion } from './delete-thread';
import {
  checkMemories,
  findOtherMemories,
  formatMemory,
  inTenants,
  isEmptyMemory,
  openMemory,
} from './erase-memories';
import type { EraseOptions, Erasure, MemoryName } from './erasure';
import { type OwnerThread, listOwnerThreads, readOwnerThread, removeFromIndex } from './owner-threads';
import { reasonOfRefusal, reasonOfUnfinished } from './refusal';
import type { Stores } from './remove';
import type { Deletion, KeptData } from './report';
import { withStores } from './with-stores';

const AT_ONCE = 16;
/** A message that arrives during the erasure starts its thread again. */
const ROUNDS_MAXIMUM = 3;
const FAILURES_SHOWN = 5;
const NOT_COVERED: KeptData = {
  what: 'records',
  reason: 'an erasure does not cover tasks that your code has started, or threads without an owner',
  names: [],
};

/** Throws ConfigInvalid, DeletionUnfinished, InputInvalid. */
export async function erase(client: BatchClient, options: EraseOptions): Promise<Erasure> {
  checkOptions(client, options);
  const { artifacts } = client;
  if (!canDelete(artifacts))
    throw new CadreError(
      'ConfigInvalid',
      'The artifact store cannot delete: add the methods `listRecords`, `removeRecords` and `removeRecord`',
    );
  const erasure = await withStores(artifacts, options.ledger, (stores) =>
    new Erasing(client, artifacts, stores, options).run(),
  );
  const { failed } = erasure;
  if (options.preview || failed.length === 0) return erasure;
  const shown = failed.slice(0, FAILURES_SHOWN).map(({ id, reason }) => `${JSON.stringify(id)}: ${reason}`);
  throw new CadreError(
    'DeletionUnfinished',
    `The erasure has left ${countOf(failed.length, 'item')}. ${shown.join('. ')}`,
    { details: { erasure } },
  );
}

function checkOptions(client: BatchClient, options: EraseOptions): void {
  validId('`owner`', options?.owner);
  const known = {
    owner: true,
    memories: true,
    tenant: true,
    allTenants: true,
    preview: true,
    ledger: true,
  } as const;
  // A warning would come too late for a misspelt `preview` or `tenant`.
  const unknown = Object.keys(options).find((name) => !(name in known));
  if (unknown !== undefined)
    throw inputInvalid('an option of `client.erase`', `one of ${Object.keys(known).join(', ')}`, unknown);
  const { tenant } = readScope({ tenant: options.tenant });
  for (const name of ['allTenants', 'preview'] as const)
    if (typeof (options[name] ?? false) !== 'boolean')
      throw inputInvalid(`\`${name}\``, 'true or false', options[name]);
  if (tenant !== undefined && options.allTenants)
    throw new CadreError(
      'InputInvalid',
      'Give either --tenant or --all-tenants (`tenant` or `allTenants` in code)',
    );
  checkMemories(client, options.memories ?? []);
}

class Erasing {
  private readonly deletions: Deletion[] = [];
  /** The reason for each thread or memory that is left, by its listing or name. */
  private readonly failed = new Map<string, Erasure['failed'][number]>();
  /** Ids of the threads of other tenants. */
  private readonly spared = new Set<string>();
  private readonly scopes: TaskScope[] = [];
  /** The tenants whose threads are erased. Undefined means threads without a tenant. */
  private readonly tenants = new Set<string | undefined>();

  constructor(
    private readonly client: BatchClient,
    private readonly store: DeletingStore,
    private readonly stores: Stores,
    private readonly options: EraseOptions,
  ) {}

  async run(): Promise<Erasure> {
    const { client } = this;
    const { owner, preview } = this.options;
    let threads = await this.readThreads();
    this.chooseTenants(threads);
    threads = this.select(threads);
    const tenants = this.listMemoryTenants();
    const named = inTenants(this.options.memories ?? [], tenants);
    const memories = await mapConcurrently(named, AT_ONCE, async (memory) => ({
      ...memory,
      wasEmpty: await isEmptyMemory(client, memory),
    }));
    await this.deleteMemories(memories);
    for (let round = 1; threads.length > 0; round += 1) {
      await mapConcurrently(threads, AT_ONCE, (thread) => this.deleteOne(thread, round, memories));
      if (preview) break;
      threads = this.select(await this.readThreads());
    }
    const reason = 'they belong to another tenant, or to none';
    const spared =
      this.spared.size === 0 ? [] : [{ what: 'records', reason, names: [...this.spared] } as const];
    const unsearched = this.options.tenant === undefined ? describeUnsearched(tenants) : [];
    const others = this.deletions.length === 0 ? await describeOtherTeams(client) : undefined;
    return {
      owner,
      threads: this.deletions.sort((a, b) => a.id.localeCompare(b.id)),
      memories: memories.filter((memory) => !this.failed.has(formatMemory(memory))),
      otherMemories: await findOtherMemories(client, this.scopes, memories),
      failed: [...this.failed.values()],
      kept: [
        ...spared,
        ...unsearched,
        ...(others === undefined ? [] : [{ ...NOT_COVERED, reason: others }]),
        NOT_COVERED,
      ],
    };
  }

  /** Returns the readable threads that have not failed. */
  private async readThreads(): Promise<OwnerThread[]> {
    const { client, store } = this;
    const { owner } = this.options;
    const listings = (await listOwnerThreads(client, store, owner)).filter((name) => !this.failed.has(name));
    const threads = await mapConcurrently(listings, AT_ONCE, (listing) =>
      this.noteFailure(listing, listing, () => readOwnerThread(client, store, owner, listing)),
    );
    return threads.filter((thread) => thread !== undefined);
  }

  /** Throws InputInvalid if the caller must choose. */
  private chooseTenants(threads: readonly OwnerThread[]): void {
    const { owner, tenant, allTenants } = this.options;
    for (const one of tenant === undefined ? threads.flatMap(tenantsOf) : [tenant]) this.tenants.add(one);
    if (this.tenants.size === 0) this.tenants.add(undefined);
    if (this.tenants.size === 1 || allTenants) return;
    throw new CadreError(
      'InputInvalid',
      `The threads of ${JSON.stringify(owner)} have several tenants: ${formatTenants([...this.tenants])}. Name one with --tenant, or add --all-tenants (\`tenant\` or \`allTenants\` in code)`,
      { details: { field: 'tenant' } },
    );
  }

  private select(threads: readonly OwnerThread[]): OwnerThread[] {
    return threads.filter((thread) => {
      const tenants = tenantsOf(thread);
      const isCovered =
        this.options.allTenants === true ||
        tenants.length === 0 ||
        tenants.some((one) => this.tenants.has(one));
      if (isCovered) this.scopes.push(...thread.scopes);
      else this.spared.add(thread.id ?? thread.key);
      return isCovered;
    });
  }

  /** Returns the tenants in which memories without a `tenant` are searched. Throws InputInvalid if they are unknown. */
  private listMemoryTenants(): (string | undefined)[] {
    const { owner, memories = [], tenant, allTenants } = this.options;
    if (memories.every((memory) => memory.tenant !== undefined)) return [];
    if (tenant !== undefined) return [tenant];
    const tenants = [...new Set([...this.tenants, ...this.scopes.map((scope) => scope.tenant)])];
    // The user's threads may have been deleted or pruned, and nothing else lists the tenants of a memory.
    if (allTenants && tenants.every((one) => one === undefined))
      throw new CadreError(
        'InputInvalid',
        `The memories of ${JSON.stringify(owner)} cannot be found in all tenants, because no thread of this owner names a tenant. Nothing was deleted. Replace --all-tenants by --tenant NAME (\`allTenants\` and \`tenant\` in code), or omit it for memories without a tenant`,
        { details: { field: 'tenant' } },
      );
    return tenants;
  }

  private async deleteMemories(memories: readonly MemoryName[]): Promise<void> {
    if (this.options.preview) return;
    await mapConcurrently(memories, AT_ONCE, (memory) => {
      const name = formatMemory(memory);
      return this.noteFailure(name, name, () => openMemory(this.client, memory).delete());
    });
  }

  private async deleteOne(
    { id, key, listing, isForeign }: OwnerThread,
    round: number,
    memories: readonly MemoryName[],
  ): Promise<void> {
    const { client, store, stores } = this;
    const { owner, preview } = this.options;
    const onStopped = async (): Promise<void> => {
      for (const memory of memories)
        if (!(await isEmptyMemory(client, memory))) await openMemory(client, memory).delete();
    };
    await this.noteFailure(listing, id ?? key, async () => {
      if (round > ROUNDS_MAXIMUM) throw new Error('it keeps getting new messages');
      // An earlier release that finishes a deletion leaves its mark.
      if (id === undefined) return preview ? undefined : store.removeRecord(deletionMarkOf(listing));
      const target = { id, threadKey: key, stops: { withForks: true } };
      const deletion = isForeign
        ? undefined
        : await (preview
            ? previewThreadDeletion(client, target, stores)
            : deleteThread(client, target, stores, onStopped));
      if (deletion !== undefined) this.deletions.push(deletion);
      if (!preview) await removeFromIndex(store, { id, key, listing }, owner);
    });
  }

  private async noteFailure<Result>(
    name: string,
    id: string,
    work: () => Promise<Result>,
  ): Promise<Result | undefined> {
    try {
      return await work();
    } catch (error) {
      const { message } = failureInfo(orLostServer(error));
      this.failed.set(name, { id, reason: reasonOfRefusal(error) ?? reasonOfUnfinished(error) ?? message });
      return undefined;
    }
  }
}

function formatTenants(tenants: readonly (string | undefined)[]): string {
  const names = tenants.map((one) => (one === undefined ? 'none' : `"${one}"`));
  return names.sort().join(', ');
}

/** Names the tenants that were inferred from threads. The user may have memories in others. */
function describeUnsearched(searched: readonly (string | undefined)[]): KeptData[] {
  if (searched.length === 0) return [];
  const reason = `memories in other tenants were not searched (searched tenants: ${formatTenants(searched)})`;
  return [{ what: 'records', reason, names: [] }];
}

/** Returns none for a thread that goes in any case: its deletion has begun, or only the index has it. */
function tenantsOf({ id, tenants, isHeld, isForeign }: OwnerThread): readonly (string | undefined)[] {
  if (tenants.length > 0) return tenants;
  return isHeld || isForeign || id === undefined ? [] : [undefined];
}
