/** Prunes undos by selection, and removes the ids of deleted tasks from them. An id may contain words of its goal. */
import { owningId } from '../../../../storage/copies/copies';
import { canDelete } from '../../../../storage/owner-folder';
import { type SelectedRun, type SelectionUndoPreview, selectionUndoId } from '../../core/selection-undo';
import { describeWorkflow, isOutage } from './run-undo';
import { type UndoClient, UndoRecords, listWrites } from './undo-records';

const DELETED = '(deleted)';

export class StoredUndos {
  /** The ids in each preview, by its token. Read once, for all deletions of a `prune`. */
  private index: Promise<Map<string, Set<string>>> | undefined;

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
    return old.sort();
  }

  async erase(ids: readonly string[]): Promise<void> {
    if (!canDelete(this.client.artifacts)) return;
    for (const [token, listed] of await (this.index ??= this.readIndex()))
      if (ids.some((id) => listed.has(id)))
        await new UndoRecords(this.client, token).replacePreview((preview) => hideIds(preview, ids));
  }

  private async readIndex(): Promise<Map<string, Set<string>>> {
    const index = new Map<string, Set<string>>();
    for (const token of (await listWrites(this.client, 'previews')).keys()) {
      // A preview that can no longer be decrypted must not prevent a deletion.
      const stored = await new UndoRecords(this.client, token)
        .readPreview()
        .catch((error: unknown) => (isOutage(error) ? Promise.reject(error) : undefined));
      if (stored === undefined) continue;
      const { runs, left, forks, laterTurns } = stored.preview;
      const ids = [...runs, ...left].flatMap(({ id, called = [] }) => [id, ...called]);
      index.set(token, new Set([...ids, ...forks, ...laterTurns].map(owningId)));
    }
    return index;
  }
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
  };
}
