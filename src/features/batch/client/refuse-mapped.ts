import { CadreError } from '../../../core/errors/failures';

/** Throws UndoRefused if the batch `id` is a step of the task `by`. */
export function refuseMapped(id: string, by: string | undefined): void {
  if (by === undefined) return;
  throw new CadreError(
    'UndoRefused',
    `${id} cannot be undone: it is a step of the task ${by}. Undo or cancel that task`,
  );
}
