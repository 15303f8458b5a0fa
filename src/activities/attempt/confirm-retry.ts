import { toApplicationFailure } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import { begunAttempts } from '../../core/attempt/missed-retries';
import type { AttemptStart } from './attempt-options';
import { readDetails } from './heartbeat';
import type { AttemptScope } from './scope';

/** Errors after a heartbeat that the server has accepted. The SDK reports these requests with its next one. */
const ACCEPTED: readonly string[] = ['ActivityCancelledError', 'ActivityPausedError', 'ActivityResetError'];

/**
 * Tells the server that a retry begins (see `core/attempt/missed-retries.ts`). Throws HandedBack if earlier retries never
 * began, or if the server does not accept the heartbeat, for example because it has given up on this attempt.
 */
export async function confirmRetry(
  { attempt, lastHeartbeat, confirmHeartbeat }: AttemptScope,
  request: Pick<AttemptStart, 'attemptsAllowed' | 'handedBack'>,
): Promise<void> {
  const counted = (request.handedBack?.attemptsUsed ?? 0) + attempt - 1;
  if (request.attemptsAllowed === undefined || counted === 0) return;
  const details = begunAttempts(request, lastHeartbeat, attempt === 1);
  const handBack = (message: string, cause?: unknown): unknown =>
    toApplicationFailure(new CadreError('HandedBack', message, { details, cause }));
  if (details.attemptsUsed < counted)
    throw handBack('Earlier retries went to a worker that did not begin them');
  try {
    await confirmHeartbeat?.({ ...readDetails(lastHeartbeat ?? request.handedBack), begun: counted + 1 });
  } catch (error) {
    if (error instanceof Error && ACCEPTED.includes(error.name)) return;
    throw handBack('The server did not confirm the retry', error);
  }
}
