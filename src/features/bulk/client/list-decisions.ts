import type { RunningTask } from '../../undo/client/read-running-task';
import type { LeftItem } from '../core/bulk';

/** Returns the waits of the task `id` that a person must decide singly. */
export function listDecisions(id: string, { waits }: RunningTask): LeftItem[] {
  return waits.flatMap(({ id: wait, ...shown }): LeftItem[] =>
    wait === undefined ? [{ id, reason: 'needsDecision', ...shown }] : [],
  );
}
