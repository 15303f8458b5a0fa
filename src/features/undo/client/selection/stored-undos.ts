/** Prunes the lists of undos, retries and cancellations by selection, and removes the ids of deleted tasks from them. An id may contain words of its goal. */
import { owningId } from '../../../../storage/copies/copies';
import { canDelete } from '../../../../storage/owner-folder';
import {
  type SelectedRun,
  type SelectionUndoPreview,
  type UndoWarning,
  selectionUndoId,
} from '../../core/selection-undo';
import { type PreviewRecords, listWrites } from './preview-records';
import { isOutage } from './run-undo';
import { TASK_LISTS, type TaskList, TaskListRecords } from './task-list-records';
import { type UndoClient, UndoRecords } from './undo-records';
import { describeWorkflow } from '../../../../client/task/shared-reads';

const DELETED = '(deleted)';

interface IndexEntry {
  readonly listed: ReadonlySet<string>;
  erase(ids: readonly string[]): Promise<void>;
}

export class StoredUndos {
  /** The ids in each preview. Read once, for all deletions of a `prune`. */
  private index: Promise<IndexEntry[]> | undefined;

  constructor(private readonly client: UndoClient) {}

  /** Returns the ids of the previews and ended undos that were last written before `before`. */
  async prune(before: number, removes: boolean): Promise<string[]> {
    const { client } = this;
    if (!canDelete(client.artifacts)) return [];
    const progress = await listWrites(client, 'progress');
    const old: string[] = [];
    for (const [token, writtenAt] of await listWrites(client, 'previews')) {
      const id = selectionUndoId(token);
      if (Math.max(writtenAt, progress.get(token) ?? 0) >= before) continue;
      if ((await describeWorkflow(client.temporal, id))?.status.name === 'RUNNING') continue;
      if (removes) await new UndoRecords(client, token).remove();
      old.push(id);
    }
    for (const part of TASK_LISTS)
      for (const [token, writtenAt] of await listWrites(client, part)) {
        if (writtenAt >= before) continue;
        if (removes) await new TaskListRecords(client, part, token).remove();
        old.push(`${part}-${token}`);
      }
    return old.sort();
  }

  async erase(ids: readonly string[]): Promise<void> {
    if (!canDelete(this.client.artifacts)) return;
    for (const entry of await (this.index ??= this.readIndex()))
      if (ids.some((id) => entry.listed.has(id))) await entry.erase(ids);
  }

  private async readIndex(): Promise<IndexEntry[]> {
    const { client } = this;
    const index: IndexEntry[] = [];
    for (const token of (await listWrites(client, 'previews')).keys())
      index.push(await readEntry(new UndoRecords(client, token), listIds, hideIds));
    for (const part of TASK_LISTS)
      for (const token of (await listWrites(client, part)).keys())
        index.push(
          await readEntry(
            new TaskListRecords(client, part, token),
            ({ tasks }) => tasks.map(({ id }) => id),
            hideTasks,
          ),
        );
    return index;
  }
}

async function readEntry<Preview extends Pick<TaskList, 'selection'>>(
  records: PreviewRecords<Preview>,
  list: (preview: Preview) => string[],
  hide: (preview: Preview, ids: readonly string[]) => Preview,
): Promise<IndexEntry> {
  // A preview that can no longer be decrypted must not prevent a deletion.
  const stored = await records
    .readPreview()
    .catch((error: unknown) => (isOutage(error) ? Promise.reject(error) : undefined));
  return {
    listed: new Set(stored && list(stored.preview).map(owningId)),
    erase: (ids) => records.replacePreview((preview) => hide(preview, ids)),
  };
}

/** The statuses refer to positions, so a deleted task keeps its place. */
function hideTasks(list: TaskList, ids: readonly string[]): TaskList {
  return {
    ...list,
    tasks: list.tasks.map((task) => (ids.includes(owningId(task.id)) ? { id: DELETED } : task)),
  };
}

function listIds({ runs, left, forks, laterTurns, warnings = [] }: SelectionUndoPreview): string[] {
  const listed = [...runs, ...left].flatMap(({ id, called = [] }) => [id, ...called]);
  return [...listed, ...forks, ...laterTurns, ...warnings.flatMap(listWords)];
}

/** Returns the words of a warning that may be ids. */
function listWords({ run, message }: UndoWarning): string[] {
  const words = message.split(/\s+/).flatMap((word) => [word, word.replaceAll(/^["(`]+|[.,:;")`]+$/g, '')]);
  return run === undefined ? words : [run, ...words];
}

function hideIds(preview: SelectionUndoPreview, ids: readonly string[]): SelectionUndoPreview {
  const stays = (id: string): boolean => !ids.includes(owningId(id));
  const keep = <Run extends SelectedRun>(run: Run): Run => ({
    ...run,
    ...(run.called && { called: run.called.map((id) => (stays(id) ? id : DELETED)) }),
  });
  return {
    ...preview,
    // The progress and `after` refer to positions, so a deleted run keeps its place.
    runs: preview.runs.map((run) =>
      stays(run.id)
        ? keep(run)
        : { id: DELETED, runId: '', kind: run.kind, effects: run.effects, after: run.after },
    ),
    left: preview.left.filter(({ id }) => stays(id)).map(keep),
    forks: preview.forks.filter(stays),
    laterTurns: preview.laterTurns.filter(stays),
    ...(preview.warnings && { warnings: preview.warnings.filter((one) => listWords(one).every(stays)) }),
  };
}
