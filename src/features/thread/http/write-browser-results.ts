import type { TaskHandle } from '../../../assembly/task-handle';
import { isCadreError } from '../../../core/errors/failures';
import { isOpen } from '../../../core/event-log/state';
import { BrowserResults } from '../../../storage/browser-results';
import { ownerOfRoot } from '../../../storage/owner-folder';
import { type DELETED, writeUnlessDeleted } from '../../../storage/records/write-unless-deleted';

/** Writes for the run `root` of a turn. An ended turn counts as deleted: it needs no results, and its deletion may have begun. */
export function writeBrowserResults<Result>(
  turn: Pick<TaskHandle<unknown>, 'store' | 'describe'>,
  root: string,
  write: (results: BrowserResults) => Promise<Result>,
): Promise<Result | typeof DELETED> {
  const isDeleted = async (): Promise<boolean> => {
    const task = await turn.describe().catch((error: unknown) => {
      if (isCadreError(error) && error.type === 'TaskNotFound') return undefined;
      throw error;
    });
    return task?.state.root !== root || !isOpen(task.state.phase);
  };
  return writeUnlessDeleted(turn.store, { isDeleted }, (store) =>
    write(new BrowserResults(store, ownerOfRoot(root))),
  );
}
