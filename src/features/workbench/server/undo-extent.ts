import type { Client } from '@temporalio/client';
import { waitForResult } from '../../../client/event-log/waiting-reader';
import { findUndo } from '../../../client/task/undo-status';
import type { UndoExtent, UndoResult } from '../../../core/saga/take-back';
import { countUndoneSteps } from '../../undo/client/count-undone-steps';

/** Reads the outcome of the undo that was requested after the end of a task or batch. Undefined until that undo has ended. */
export async function readUndoExtent(
  temporal: Client,
  id: string,
  isBatch: boolean,
): Promise<UndoExtent | undefined> {
  const undo = await findUndo(temporal, id);
  if (undo?.status !== 'done') return undefined;
  const { skipped } = isBatch
    ? ((await waitForResult(temporal, undo.id)) as UndoResult)
    : await countUndoneSteps(temporal, undo.id);
  return skipped > 0 ? 'partly' : 'fully';
}
