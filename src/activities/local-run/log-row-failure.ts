import { failureDetails, failureInfo } from '../../core/errors/failure-info';
import { sourceOfFailure } from '../../core/source/error-source';
import { valueAt } from '../../core/values/json';
import type { AgentLog } from '../agent-log';
import { isWait } from '../attempt/is-wait';

interface RowAttempt {
  readonly task: string;
  readonly step: string;
  readonly agent: string;
  readonly attempt: number;
}

/** Logs an attempt of a row that has failed or timed out. It is no activity, so the SDK does not log it. */
export function logRowFailure(log: AgentLog, attempt: RowAttempt, error: unknown): void {
  const failure = failureInfo(error);
  if (isWait(failure) || failure.type === 'Cancelled') return;
  const isUsersError = sourceOfFailure(error).source !== undefined;
  const status = valueAt(failureDetails(error), ['status']);
  // The messages of providers and schemas may quote the row.
  const cause = isUsersError ? { error } : { status: typeof status === 'number' ? status : undefined };
  log.warn('An attempt of a row failed', { ...attempt, type: failure.type, ...cause });
}
