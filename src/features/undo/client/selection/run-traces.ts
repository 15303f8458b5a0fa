/** Collects what a run shares with other runs, and what its undo cannot bring back. Keys and owners are never stored. */
import type { Client } from '@temporalio/client';
import { readLastRun } from '../../../../client/task/last-state';
import { isRemoval } from '../../../../core/crdt/collection';
import { addressOf } from '../../../../core/crdt/reversal';
import { tenantOfTarget, userOfTarget } from '../../../../core/crdt/saving/saves';
import type { TaskState } from '../../../../core/event-log/state';
import type { ArtifactStore } from '../../../../storage/artifact-store';
import { readReceipt } from '../../../../storage/knowledge/receipts';
import { unlessDamaged } from '../../../../storage/records/unless-damaged';
import { mapConcurrently } from '../../../../util/map-concurrently';
import { ownerOfState } from '../effects/task-effects';
import { type StoredChanges, listSavedChanges, loadChanges } from '../preview-saves';

/** `knowledge` and `memory`: a saved key of the team or of a user. */
export type KeyKind = 'queue' | 'lock' | 'knowledge' | 'memory';

export interface Traces {
  /** The time at which the run used each key, in ms since 1970. */
  readonly keys: ReadonlyMap<string, number>;
  /** Ids and memory keys of users. A tenant is not an owner, because it may have any number of unrelated users. */
  readonly owners: readonly string[];
  /** Number of entries that the run has removed from the memory of users, and from the team's knowledge. */
  readonly removed: { readonly memory: number; readonly knowledge: number };
}

const READS_AT_ONCE = 8;

/** Returns undefined for the keys of threads and forks. */
export function kindOfKey(key: string): KeyKind | undefined {
  return /^(queue|lock|knowledge|memory)\n/.exec(key)?.[1] as KeyKind | undefined;
}

export class TraceReader {
  private readonly held = new Set<string>();
  private readonly owners = new Set<string>();
  /** The start of the keys of each receipt. It names the owner of the knowledge. */
  private readonly receipts = new Map<string, string>();
  private readonly changes: StoredChanges[] = [];

  /** Adds the state of the task, or of one of its rows. Its queue key may be that of a task which it has called. */
  readonly add = (state: TaskState): void => {
    const { queue, tenant, options, saves = [] } = state;
    if (queue) this.held.add(`queue\n${queue.key}\n${tenant ?? ''}`);
    if (options?.lock) this.held.add(`lock\n${options.lock}`);
    const owner = ownerOfState(state).user;
    if (owner !== undefined) this.owners.add(owner);
    for (const { target, receipt } of saves) {
      const user = userOfTarget(target);
      const ofKnowledge = tenantOfTarget(target) === undefined ? 'knowledge' : `knowledge\n${target}`;
      this.receipts.set(receipt, user === undefined ? ofKnowledge : `memory\n${user}`);
      if (user !== undefined) this.owners.add(target);
    }
    for (const { changes } of listSavedChanges(state)) this.changes.push(changes);
  };

  /** `at`: the time at which the run got its queue key or its lock. Damaged records are skipped. */
  async read(artifacts: ArtifactStore, at: number): Promise<Traces> {
    const keys = new Map([...this.held].map((key) => [key, at]));
    await mapConcurrently([...this.receipts], READS_AT_ONCE, async ([name, owner]) => {
      for (const one of (await readReceipt(artifacts, name).catch(unlessDamaged))?.reversals ?? []) {
        if (!('written' in one)) continue;
        const key = `${owner}\n${addressOf(one)}`;
        for (const [, , ms, logical] of one.written)
          keys.set(key, Math.max(keys.get(key) ?? 0, ms + Math.min(logical, 999) / 1000));
      }
    });
    const removed = { memory: new Set<string>(), knowledge: new Set<string>() };
    await mapConcurrently(this.changes, READS_AT_ONCE, async (stored) => {
      // A removal without dots can only remove a value that the task itself has written.
      for (const change of (await loadChanges(artifacts, stored).catch(unlessDamaged)) ?? [])
        if (isRemoval(change) && change.dots.length > 0)
          removed[change.user === undefined ? 'knowledge' : 'memory'].add(
            `${change.user}\n${addressOf(change)}`,
          );
    });
    return {
      keys,
      owners: [...this.owners],
      removed: { memory: removed.memory.size, knowledge: removed.knowledge.size },
    };
  }
}

/** Adds the traces of a job to those of its turn. */
export function joinTraces(a: Traces, { keys = new Map(), owners = [], removed }: Partial<Traces>): Traces {
  return {
    keys: new Map([...a.keys, ...keys].sort(([, first], [, second]) => first - second)),
    owners: [...a.owners, ...owners],
    removed: {
      memory: a.removed.memory + (removed?.memory ?? 0),
      knowledge: a.removed.knowledge + (removed?.knowledge ?? 0),
    },
  };
}

/** `at`: the time at which the task got its queue key or its lock, or otherwise started. */
export async function readTask(
  temporal: Client,
  { workflowId, startTime }: { readonly workflowId: string; readonly startTime: Date },
): Promise<{ state: TaskState; at: number }> {
  const { state, acquiredAt } = await readLastRun(temporal, workflowId);
  return { state, at: acquiredAt ?? startTime.getTime() };
}
