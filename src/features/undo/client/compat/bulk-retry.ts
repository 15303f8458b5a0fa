import { QueryNotRegisteredError, type Client } from '@temporalio/client';
import { answeredByWorker } from '../../../../client/deployment/no-worker';
import { queryAwake } from '../../../../client/deployment/query-awake';
import { BULK_RETRY_QUERY, taskQueue } from '../../../../core/naming/names';

/**
 * Returns false if a worker of 0.3.0 runs the task `id`. It takes a bulk retry as a single one, which lets `once` repeat
 * an unfinished effect.
 */
export function supportsBulkRetry(
  { temporal, cadre }: { readonly temporal: Client; readonly cadre: string },
  id: string,
): Promise<boolean> {
  return answeredByWorker(temporal, { id, queue: taskQueue(cadre) }, () =>
    queryAwake(temporal, id, BULK_RETRY_QUERY).then(
      (answer) => answer === true,
      (error: unknown) => (isUnknownQuery(error) ? false : Promise.reject(error)),
    ),
  );
}

/** The SDK uses this error class for every failed query. */
function isUnknownQuery(error: unknown): boolean {
  return error instanceof QueryNotRegisteredError && error.message.includes('did not register a handler');
}
