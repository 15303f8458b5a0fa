/** Takes back saves with the reversals in their receipts. A repeated call counts once. */
import { MESSAGE_VERSION } from '../../core/crdt/replicas/replica-messages';
import { memberFor } from '../../core/crdt/replicas/members';
import {
  type KeyReversal,
  type Reversal,
  isSameTime,
  newestFirst,
  reverseCounters,
} from '../../core/crdt/reversal';
import { CadreError, type FailureInfo } from '../../core/errors/failures';
import { jsonBytes } from '../../core/values/json';
import type { Save } from '../../core/crdt/saving/save-state';
import { tenantOfTarget, userOfTarget } from '../../core/crdt/saving/saves';
import type { ArtifactStore } from '../../storage/artifact-store';
import type { DeltaStore } from '../../storage/knowledge/delta-store';
import { TenantStore } from '../../storage/knowledge/tenant-store';
import { readReceipt, writeReceipt } from '../../storage/knowledge/receipts';
import { type SavedReversal, UndoneWrites } from '../../storage/knowledge/undone-writes';
import { UserStore } from '../../storage/knowledge/user-store';
import { digest } from '../../util/digest';
import { mapConcurrently } from '../../util/map-concurrently';
import { READS_AT_ONCE } from './learned-steps';
import { MESSAGE_MAXIMUM_BYTES, type SaveDependencies, deliver, unlessOutage } from './save';

export interface TakeBackOptions {
  /** The id of the task or batch. */
  readonly task: string;
  /** True if an earlier call has sent the messages, and ended with `waits`. */
  readonly isSent: boolean;
  /** True if receipts that cannot be read are left out. */
  readonly isLast?: boolean | undefined;
}

/** A failure, `waits` if a replica has not processed a message yet, or undefined if the saves are taken back. */
export type TakeBackResult = FailureInfo | 'waits' | undefined;

/** Groups saves by the knowledge that they changed: first the team's, and then that of each user and tenant. */
export function groupSaves(saves: readonly Save[]): Save[][] {
  const groups = new Map<string, Save[]>();
  for (const save of saves) {
    const key = findOwner(save.target) ?? '';
    groups
      .set(key, groups.get(key) ?? [])
      .get(key)
      ?.push(save);
  }
  return [...groups].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group);
}

/** Returns the key of a user, the target of a tenant, or undefined for the team. */
function findOwner(target: string): string | undefined {
  return tenantOfTarget(target) === undefined ? userOfTarget(target) : target;
}

/** Takes back one of the groups of {@link groupSaves}. Throws outages. */
export async function takeBackGroup(
  dependencies: SaveDependencies,
  group: readonly Save[],
  options: TakeBackOptions,
): Promise<TakeBackResult> {
  const names = group.map(({ receipt, row }) => `${receipt} ${row}`).sort();
  const id = `undo-${digest(names.join('\n'), 32)}`;
  const { target, receipt } = group.reduce((first, one) => (one.receipt < first.receipt ? one : first));
  const { artifacts, replicas } = dependencies;
  const undone = new UndoneWrites(artifacts, replicas.team, findOwner(target));
  const isLast = options.isLast === true;
  const tolerate = <Value>(work: Promise<Value>, fallback: Value): Promise<Value> =>
    isLast ? work.catch((error: unknown) => (unlessOutage(error), fallback)) : work;
  let reversals: SavedReversal[];
  try {
    reversals = await readReversals(artifacts, group, isLast);
    await tolerate(undone.add(reversals.filter(hasKey)), undefined);
  } catch (error) {
    return unlessOutage(error);
  }
  const send = (name: string, list: readonly SavedReversal[]): Promise<TakeBackResult> =>
    sendReversals(dependencies, list, { ...options, target, receipt, group: id, id: name });
  const sentChains = new Set<string>();
  /** Sends the reversals of keys with undone earlier values, until no concurrent undo has added such a value. */
  const sendChains = async (prefix: string): Promise<TakeBackResult> => {
    for (;;) {
      const chain = await tolerate(undone.readChain(reversals.filter(hasKey)), []).catch(unlessOutage);
      if (!Array.isArray(chain)) return chain;
      // A chain with a tie keeps its first name, so that it is sent once. A repeat would remove the tie's other value too.
      const namePrefix = chain.some(hasTie) ? id : prefix;
      const name = `${namePrefix}-${digest(JSON.stringify(chain), 16)}`;
      if (chain.length === 0 || sentChains.has(name)) return undefined;
      sentChains.add(name);
      const result = await send(name, chain);
      if (result !== undefined) return result;
    }
  };
  // If two undos run at once, one sees the note of the other after its own write, or finds the restored value.
  // An unchanged chain is sent again afterwards: it had no effect if the other undo's value still covered this one's.
  return (await sendChains(id)) ?? (await send(id, reversals)) ?? sendChains(`${id}-after`);
}

interface SendOptions extends TakeBackOptions, Pick<Save, 'target' | 'receipt'> {
  /** The id of the group, which selects the replica. */
  readonly group: string;
  /** The same in each try with these reversals. */
  readonly id: string;
}

async function sendReversals(
  dependencies: SaveDependencies,
  reversals: readonly SavedReversal[],
  { target, receipt, group, id, task, isSent }: SendOptions,
): Promise<TakeBackResult> {
  const store = openStore(dependencies, target);
  const marker = `${receipt}/${id}`;
  if (store !== undefined)
    return takeBackInStore(dependencies.artifacts, store, reversals, marker).catch(unlessOutage);
  const member = memberFor({ name: target, replicas: dependencies.agents.get(target)?.replicas ?? 1 }, group);
  for (const [index, part] of split(inOrder(reversals)).entries()) {
    const message = { id: `${id}#${index}`, task, decisions: [], operations: [], reversals: part };
    const sent = await deliver(
      dependencies,
      member,
      { version: MESSAGE_VERSION, ...message },
      { name: `${marker}-${index}`, isSent },
    );
    if (sent === 'waits' || 'type' in sent) return sent;
    if (sent.refusal !== undefined) return sent.refusal;
  }
  return undefined;
}

/** Returns undefined if the target is an agent. */
function openStore({ artifacts, replicas }: SaveDependencies, target: string): DeltaStore | undefined {
  const [user, tenant] = [userOfTarget(target), tenantOfTarget(target)];
  if (user !== undefined) return new UserStore(artifacts, user);
  return tenant === undefined ? undefined : new TenantStore(artifacts, replicas.team, tenant);
}

/** The receipt `marker` notes that the write has ended. Workers of 0.8.0 rely on that, so the tries have their own. */
async function takeBackInStore(
  artifacts: ArtifactStore,
  store: DeltaStore,
  reversals: readonly SavedReversal[],
  marker: string,
): Promise<undefined> {
  if ((await readReceipt(artifacts, marker)) !== undefined) return;
  await store.takeBack({ id: marker, receipt: `${marker}-tries` }, (deletedAt) =>
    inOrder(reversals.filter((one) => one.deletedAt === deletedAt)).map(withAllCopies),
  );
  await writeReceipt(artifacts, marker, { reversals: [] });
}

/** A key that several rows wrote is taken back only if all of them are undone. */
async function readReversals(
  artifacts: ArtifactStore,
  saves: readonly Save[],
  isLast: boolean,
): Promise<SavedReversal[]> {
  const undoneRows = new Map<string, Set<number | undefined>>();
  for (const { receipt, row } of saves)
    undoneRows.set(receipt, (undoneRows.get(receipt) ?? new Set()).add(row));
  const read = async (name: string): Promise<SavedReversal[]> => {
    const receipt = await readReceipt(artifacts, name);
    if (receipt === undefined)
      throw new CadreError(
        'ArtifactMissing',
        `The record ${name}/1, which describes a save, is not in the artifact store`,
      );
    const deletedAt = receipt.version?.deletedAt;
    return receipt.reversals.flatMap(({ rows = [], ...reversal }) =>
      rows.every((row) => undoneRows.get(name)?.has(row)) ? [{ ...reversal, receipt: name, deletedAt }] : [],
    );
  };
  const lists = await mapConcurrently([...undoneRows.keys()].sort(), READS_AT_ONCE, (name) =>
    isLast ? read(name).catch((error: unknown) => (unlessOutage(error), [])) : read(name),
  );
  return lists.flat();
}

/** Returns one change for each counter, and then the keys. */
function inOrder(reversals: readonly SavedReversal[]): Reversal[] {
  const saved = reversals.flatMap(({ type, name, ...one }) =>
    'by' in one ? [{ type, name, by: -one.by }] : [],
  );
  const keys = reversals
    .filter(hasKey)
    .map(({ type, name, key, written, replaced }) => ({ type, name, key, written, replaced }));
  return [...reverseCounters(saved), ...newestFirst(keys)];
}

function split(reversals: readonly Reversal[]): Reversal[][] {
  const parts: Reversal[][] = [];
  let bytes = Infinity;
  for (const reversal of reversals) {
    const more = jsonBytes(reversal);
    bytes += more;
    if (bytes > MESSAGE_MAXIMUM_BYTES) {
      bytes = more;
      parts.push([]);
    }
    // The parts must be those of earlier releases, so the flag does not count towards the size.
    parts.at(-1)?.push(withAllCopies(reversal));
  }
  return parts;
}

function withAllCopies(reversal: Reversal): Reversal {
  return 'written' in reversal ? { ...reversal, allCopies: true } : reversal;
}

/** Returns true if two replicas wrote replaced values at the same time. A restored value is known only by its time. */
function hasTie({ replaced }: KeyReversal): boolean {
  return replaced.some((one) => replaced.some((other) => other !== one && isSameTime(one, other)));
}

function hasKey(reversal: SavedReversal): reversal is SavedReversal<KeyReversal> {
  return 'written' in reversal;
}
