import { CadreError } from '../../../core/failures';

export function refusal(reason: string): CadreError {
  return new CadreError('DeletionRefused', `Nothing was deleted: ${reason}`, { details: { reason } });
}

/** Returns the reason of a {@link refusal}, or undefined for any other error. */
export function reasonOfRefusal(error: unknown): string | undefined {
  const { type, message } = error as Partial<CadreError>;
  return type === 'DeletionRefused' ? message?.replace('Nothing was deleted: ', '') : undefined;
}
