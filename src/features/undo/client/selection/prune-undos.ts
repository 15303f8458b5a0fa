import { canDelete } from '../../../../storage/owner-folder';
import { selectionUndoId } from '../../core/selection-undo';
import { describeWorkflow } from './run-undo';
import { type UndoClient, UndoRecords, undosFolder } from './undo-records';

/** Returns the ids of the previews and ended undos by selection that were last written before `before`. */
export async function pruneUndos(client: UndoClient, before: number, removes: boolean): Promise<string[]> {
  const { artifacts, temporal } = client;
  if (!canDelete(artifacts)) return [];
  const written = new Map<string, number>();
  for await (const { name, writtenAt } of artifacts.listRecords(undosFolder(client))) {
    const [, , token = ''] = name.split('/');
    written.set(token, Math.max(written.get(token) ?? 0, writtenAt));
  }
  const old: string[] = [];
  for (const [token, writtenAt] of written) {
    const id = selectionUndoId(token);
    if (writtenAt >= before || (await describeWorkflow(temporal, id))?.status.name === 'RUNNING') continue;
    if (removes) await artifacts.removeRecords(new UndoRecords(client, token).folder);
    old.push(id);
  }
  return old.sort();
}
