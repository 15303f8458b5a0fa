/** Saves the changes of ended tasks or rows in the knowledge of their tenant. A repeated save counts once. */
import { log } from '@temporalio/activity';
import { type Knowledge, join, noKnowledge } from '../../core/crdt/knowledge';
import type { ReplicaState } from '../../core/crdt/replica';
import { type KeyReversal, trackKeys } from '../../core/crdt/reversal';
import { isVoteCopy } from '../../core/crdt/saving/memory';
import { isKnowledgeFull, tenantTarget } from '../../core/crdt/saving/saves';
import { type TenantOperation, notMigrated } from '../../core/crdt/tenant-knowledge';
import type { Change } from '../../core/task/step-changes';
import { EarlierNames } from '../../storage/knowledge/earlier-names';
import { type Receipt, readReceipt, receiptName } from '../../storage/knowledge/receipts';
import { TenantStore } from '../../storage/knowledge/tenant-store';
import {
  type OfRow,
  type SaveDependencies,
  type SaveOptions,
  type SaveResult,
  attribute,
  joinParts,
  listSaves,
  unlessOutage,
  withCoauthors,
} from './save';
import type { Learned } from './task-knowledge';

interface TenantSave {
  readonly tenant: string;
  readonly parts: readonly OfRow<Learned>[];
  readonly operations: readonly TenantOperation[];
  /** The name of the receipt. */
  readonly name: string;
  readonly waitsForMigration: boolean;
}

/** As for a replica, a refusal is final for its id, and each retry has a new one. Throws outages. */
export async function saveForTenant(
  dependencies: SaveDependencies,
  tenant: string,
  parts: readonly OfRow<Learned>[],
  { root, id, task, retries = 0, isLast = false }: SaveOptions,
): Promise<SaveResult> {
  const target = tenantTarget(tenant);
  let { operations } = joinParts(parts);
  let lastRetry = isLast ? retries + 1 : retries;
  for (let retry = 0; operations.length > 0; retry += 1) {
    const name = receiptName(root, target, `${id}@${retry}`);
    const save = { tenant, parts, operations, name, waitsForMigration: !isLast };
    const receipt = await trySave(dependencies, save).catch(unlessOutage);
    if ('type' in receipt) return { target, saves: [], failure: receipt };
    const { refusal } = receipt;
    if (refusal === undefined)
      return { target, saves: listSaves(target, name, receipt).map((one) => withCoauthors(one, parts)) };
    if (isKnowledgeFull(refusal) && operations.some(isVoteCopy)) {
      log.warn(`The copy of a vote was not saved in the tenant's knowledge. ${refusal.message}`, { task });
      operations = operations.filter((operation) => !isVoteCopy(operation));
      lastRetry += 1;
    }
    if (retry >= lastRetry) return { target, saves: [], failure: refusal, isRefused: true };
  }
  return { target, saves: [] };
}

/** Makes tenants wait for the names to which an earlier task of a tenant writes in the team's knowledge. Throws outages. */
export async function addEarlierNames(
  { artifacts, replicas }: SaveDependencies,
  changes: readonly Change[],
): Promise<void> {
  const names = changes.flatMap((change) =>
    change.user !== undefined || isVoteCopy(change) ? [] : [change.name],
  );
  if (names.length > 0) await new EarlierNames(artifacts, replicas).add(names);
}

/** Returns the receipt of a save that has ended, now or earlier. */
async function trySave({ artifacts, replicas }: SaveDependencies, save: TenantSave): Promise<Receipt> {
  const { tenant, parts, operations, name, waitsForMigration } = save;
  // A step that only writes is not stopped, because its retry could repeat an effect. So its task waits here.
  const undecided = waitsForMigration
    ? await new EarlierNames(artifacts, replicas).listUndecided({ tenant })
    : [];
  const waiting = operations.find((one) => undecided.includes(one.name) && !isVoteCopy(one));
  let ofKeys: KeyReversal[] = [];
  await new TenantStore(artifacts, replicas.team, tenant).write({
    id: name,
    receipt: name,
    refusals: ['KnowledgeFull', 'KnowledgeNotMigrated', 'InputInvalid'],
    change(replica, hasTried) {
      // An earlier try has passed this check, and may still arrive.
      if (waiting !== undefined && !hasTried) throw notMigrated(waiting.name, tenant);
      const listReversals = trackKeys(replica, operations);
      const delta = applyOperations(replica, operations);
      ofKeys = listReversals();
      return delta;
    },
    describe: () => attribute(ofKeys, parts),
  });
  return (await readReceipt(artifacts, name)) ?? { reversals: [] };
}

function applyOperations(replica: ReplicaState, operations: readonly TenantOperation[]): Knowledge {
  const delta = noKnowledge('keys');
  const now = Date.now();
  for (const operation of operations) {
    const applied = replica.apply(operation, now);
    if (applied !== undefined) join(delta, applied);
  }
  return delta;
}
