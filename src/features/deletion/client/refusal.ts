import { CadreError } from '../../../core/errors/failures';

export function refusal(reason: string): CadreError {
  return new CadreError('DeletionRefused', `Nothing was deleted: ${reason}`, { details: { reason } });
}

/** Returns the reason of a {@link refusal}, or undefined for any other error. */
export function reasonOfRefusal(error: unknown): string | undefined {
  const { type, message } = error as Partial<CadreError>;
  return type === 'DeletionRefused' ? message?.replace('Nothing was deleted: ', '') : undefined;
}

/** Returns the error of a thread's deletion that has begun, and cannot continue yet. */
export function unfinished(id: string, reason: string): CadreError {
  return new CadreError(
    'DeletionUnfinished',
    `The thread ${JSON.stringify(id)} is not deleted yet: ${reason}`,
  );
}

/** Returns the reason of {@link unfinished}, or undefined for any other error. */
export function reasonOfUnfinished(error: unknown): string | undefined {
  const { type, message = '' } = error as Partial<CadreError>;
  return type === 'DeletionUnfinished' ? /" is not deleted yet: (.+)$/s.exec(message)?.[1] : undefined;
}
