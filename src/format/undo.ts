import type { UndoExtent, UndoStatus } from '../core/saga/take-back';

/** Returns the status of a task or batch whose undo was requested. Undefined for others. */
export function formatUndo(undo: UndoStatus | undefined, extent?: UndoExtent): string | undefined {
  if (undo === 'done') return extent === 'partly' ? 'partly undone' : 'undone';
  return undo && 'being undone';
}
