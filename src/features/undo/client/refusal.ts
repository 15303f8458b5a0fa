import { CadreError } from '../../../core/errors/failures';

export function undoRefused(id: string, reason: string): CadreError {
  return new CadreError('UndoRefused', `${id} cannot be undone: ${reason}`, { details: { task: id } });
}
