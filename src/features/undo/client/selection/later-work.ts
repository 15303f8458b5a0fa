/** Finds work that stays, and that has used a key after a run which the undo takes back. */
import { unlessNotFound } from '../../../../client/connection/grpc-status';
import { type TaskSummary, listPages } from '../../../../client/task/list-tasks';
import { originalId } from '../../../../core/naming/names';
import { mapConcurrently } from '../../../../util/map-concurrently';
import { inputOfRun } from '../../../batch/client/batch-workflow';
import type { UndoWarning } from '../../core/selection-undo';
import { readCompletedRows } from '../batch-undo';
import { findOutermost } from './find-callers';
import type { UndoClient } from './preview-records';
import { type KeyKind, TraceReader, type Traces, kindOfKey, readTask } from './run-traces';
import { READS_AT_ONCE, describeChain, isOutage } from './run-undo';

export interface UndoneRun extends Pick<Traces, 'keys'> {
  readonly id: string;
}

/** The use of a key by a run that is undone. */
type KeyUse = { readonly id: string; readonly at: number; readonly kind: KeyKind };

const KEY_NAMES: Readonly<Record<KeyKind, string>> = {
  queue: 'queue key',
  lock: 'lock',
  knowledge: 'key of the knowledge',
  memory: "entry of a user's memory",
};

/** Reads at most `limit` tasks and batches, and warns if there are more. */
export async function warnOfLaterWork(
  client: UndoClient,
  runs: readonly UndoneRun[],
  limit: number,
): Promise<UndoWarning[]> {
  const uses = new Map<string, KeyUse[]>();
  let since = Infinity;
  for (const { id, keys } of runs)
    for (const [key, at] of keys) {
      const kind = kindOfKey(key);
      if (kind === undefined) continue;
      if (!uses.has(key)) uses.set(key, []);
      uses.get(key)?.push({ id, at, kind });
      since = Math.min(since, at);
    }
  if (uses.size === 0) return [];
  for (const ofKey of uses.values()) ofKey.sort((a, b) => a.at - b.at);
  const undone = new Set(runs.map(({ id }) => id));
  const candidates = await listCandidates(client, Math.floor(since), undone, limit + 1);
  let isComplete = candidates.length <= limit;
  const warnings = new Map<string, UndoWarning>();
  const found = await mapConcurrently(candidates.slice(0, limit), READS_AT_ONCE, async (task) => {
    try {
      return await checkTask(client, task, uses, undone).catch(unlessNotFound);
    } catch (error) {
      if (isOutage(error)) throw error;
      isComplete = false;
      return undefined;
    }
  });
  for (const warning of found) if (warning?.run !== undefined) warnings.set(warning.run, warning);
  const sorted = [...warnings].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, warning]) => warning);
  const message = `Some later tasks were not checked for the same keys, because they cannot be read or there are more than ${limit}. The undo may overwrite their work`;
  return isComplete ? sorted : [...sorted, { kind: 'laterWorkUnchecked', message }];
}

/** A task that has failed or was cancelled has undone itself. The completed rows of such a batch stay. */
async function listCandidates(
  { temporal, cadre }: UndoClient,
  since: number,
  undone: ReadonlySet<string>,
  limit: number,
): Promise<TaskSummary[]> {
  const candidates: TaskSummary[] = [];
  for await (const { tasks } of listPages(temporal, cadre, { limit: Infinity, openSince: since }))
    for (const { summary } of tasks) {
      const { id, kind, status, undo } = summary;
      const hasStopped = kind !== 'batch' && (status === 'failed' || status === 'cancelled');
      if (hasStopped || undo !== undefined || undone.has(originalId(id))) continue;
      if (candidates.push(summary) >= limit) return candidates;
    }
  return candidates;
}

async function checkTask(
  client: UndoClient,
  task: TaskSummary,
  uses: ReadonlyMap<string, readonly KeyUse[]>,
  undone: ReadonlySet<string>,
): Promise<UndoWarning | undefined> {
  const before = [...(await readKeys(client, task))].flatMap(
    ([key, at]) => uses.get(key)?.findLast((use) => use.at < at) ?? [],
  );
  const use = before.find(({ kind }) => kind === 'queue' || kind === 'lock') ?? before[0];
  if (use === undefined) return undefined;
  const run = await findOutermost(client, originalId(task.id), task.kind === 'batch');
  if (undone.has(run) || (await describeChain(client.temporal, run)).undoing) return undefined;
  const risk =
    use.kind === 'queue' || use.kind === 'lock'
      ? 'The undo may overwrite its work'
      : 'Its value stays, but it may be based on the undone one';
  return {
    kind: 'laterWork',
    run,
    message: `${run} is not undone, and used the same ${KEY_NAMES[use.kind]} after ${use.id}. ${risk}`,
  };
}

async function readKeys(client: UndoClient, task: TaskSummary): Promise<Traces['keys']> {
  const { id, kind, startedAt, endedAt = Infinity } = task;
  const reader = new TraceReader();
  const batch = kind === 'batch' ? await inputOfRun(client.temporal, id) : undefined;
  if (batch === undefined) {
    const { state, at } = await readTask(client.temporal, { workflowId: id, startTime: new Date(startedAt) });
    reader.add(state);
    // A task that waits in a queue runs before an undo that joins later.
    return (await reader.read(client.artifacts, state.queue && !state.queue.held ? endedAt : at)).keys;
  }
  for (let range = 0; range < batch.rangeCount; range += 1)
    for (const row of await readCompletedRows(client, { id, batch, range }))
      if (row.stays === undefined) reader.add(row.state);
  return (await reader.read(client.artifacts, endedAt)).keys;
}
