import type { UndoStatus } from '../core/saga/take-back';

/** Returns the status of a task or batch whose undo was requested. Undefined for others. */
export function formatUndo(undo: UndoStatus | undefined): string | undefined {
  return undo && (undo === 'done' ? 'undone' : 'being undone');
}
