/** Takes back saves with the reversals in their receipts. A repeated call counts once. */
import { MESSAGE_VERSION } from '../../core/agent/agent-messages';
import { memberFor } from '../../core/agent/members';
import { type Reversal, newestFirst, reverseCounters } from '../../core/crdt/reversal';
import { CadreError, type FailureInfo } from '../../core/failures';
import { jsonBytes } from '../../core/json';
import type { Save } from '../../core/task/save-state';
import { userOfTarget } from '../../core/task/saves';
import type { ArtifactStore } from '../../storage/artifact-store';
import { readReceipt, writeReceipt } from '../../storage/knowledge/receipts';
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

type DatedReversal = Reversal & { readonly deletedAt: number | undefined };

/** Groups saves by the knowledge that they changed: first the team's, and then that of each user. */
export function groupSaves(saves: readonly Save[]): Save[][] {
  const groups = new Map<string, Save[]>();
  for (const save of saves) {
    const key = userOfTarget(save.target) ?? '';
    groups
      .set(key, groups.get(key) ?? [])
      .get(key)
      ?.push(save);
  }
  return [...groups].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group);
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
  const user = userOfTarget(target);
  const { artifacts } = dependencies;
  const marker = `${receipt}/${id}`;
  let reversals: DatedReversal[];
  try {
    reversals = await readReversals(artifacts, group, options.isLast === true);
    if (user !== undefined) return await takeBackForUser(artifacts, user, reversals, marker);
  } catch (error) {
    return unlessOutage(error);
  }
  const member = memberFor({ name: target, replicas: dependencies.agents.get(target)?.replicas ?? 1 }, id);
  for (const [index, part] of split(inOrder(reversals)).entries()) {
    const message = {
      id: `${id}#${index}`,
      task: options.task,
      decisions: [],
      operations: [],
      reversals: part,
    };
    const sent = await deliver(
      dependencies,
      member,
      { version: MESSAGE_VERSION, ...message },
      { name: `${marker}-${index}`, isSent: options.isSent },
    );
    if (sent === 'waits' || 'type' in sent) return sent;
    if (sent.refusal !== undefined) return sent.refusal;
  }
  return undefined;
}

/** The user's records recognise only their latest writes, so `marker` notes for later calls that this one has ended. */
async function takeBackForUser(
  artifacts: ArtifactStore,
  user: string,
  reversals: readonly DatedReversal[],
  marker: string,
): Promise<undefined> {
  if ((await readReceipt(artifacts, marker)) !== undefined) return;
  await new UserStore(artifacts, user).takeBack(marker, (deletedAt) =>
    inOrder(reversals.filter((one) => one.deletedAt === deletedAt)),
  );
  await writeReceipt(artifacts, marker, { reversals: [] });
}

/** A key that several rows wrote is taken back only if all of them are undone. */
async function readReversals(
  artifacts: ArtifactStore,
  saves: readonly Save[],
  isLast: boolean,
): Promise<DatedReversal[]> {
  const undoneRows = new Map<string, Set<number | undefined>>();
  for (const { receipt, row } of saves)
    undoneRows.set(receipt, (undoneRows.get(receipt) ?? new Set()).add(row));
  const read = async (name: string): Promise<DatedReversal[]> => {
    const receipt = await readReceipt(artifacts, name);
    if (receipt === undefined)
      throw new CadreError(
        'ArtifactMissing',
        `The record ${name}/1, which describes a save, is not in the artifact store`,
      );
    const deletedAt = receipt.version?.deletedAt;
    return receipt.reversals.flatMap(({ rows = [], ...reversal }) =>
      rows.every((row) => undoneRows.get(name)?.has(row)) ? [{ ...reversal, deletedAt }] : [],
    );
  };
  const lists = await mapConcurrently([...undoneRows.keys()].sort(), READS_AT_ONCE, (name) =>
    isLast ? read(name).catch((error: unknown) => (unlessOutage(error), [])) : read(name),
  );
  return lists.flat();
}

/** Returns one change for each counter, and then the keys. */
function inOrder(reversals: readonly DatedReversal[]): Reversal[] {
  const saved = reversals.flatMap(({ type, name, ...one }) =>
    'by' in one ? [{ type, name, by: -one.by }] : [],
  );
  const keys = reversals.flatMap(({ deletedAt: _deletedAt, ...one }) => ('written' in one ? [one] : []));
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
    parts.at(-1)?.push(reversal);
  }
  return parts;
}
