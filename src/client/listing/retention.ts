/** The time for which the server keeps ended tasks. */
import type { Client } from '@temporalio/client';
import { countOf } from '../../core/text/count-of';
import type { FixedSelection } from '../../core/task/selection';
import { readClock } from '../clock';

const HOUR = 60 * 60 * 1000;
/** A duration such as `30d` was turned into a time a moment before the check. */
const TOLERANCE = 60 * 1000;

/** Returns the retention of the namespace in ms, or undefined if the server does not report it. */
export async function readRetention(client: Client): Promise<number | undefined> {
  const { namespace } = client.options;
  const { config } = await client.workflowService
    .describeNamespace({ namespace })
    .catch(() => ({ config: undefined }));
  const seconds = Number(config?.workflowExecutionRetentionTtl?.seconds ?? 0);
  return seconds > 0 ? seconds * 1000 : undefined;
}

/** Returns a warning if a range begins before the retention. Its text does not depend on the current time. */
export async function checkRetention(
  client: Client,
  { since, until }: Pick<FixedSelection, 'since' | 'until'>,
): Promise<string | undefined> {
  if ((since ?? until) === undefined) return undefined;
  const retention = await readRetention(client);
  if (retention === undefined || (since ?? 0) >= (await readClock(client)) - retention - TOLERANCE)
    return undefined;
  const hours = Math.round(retention / HOUR);
  const length = hours % 24 === 0 ? countOf(hours / 24, 'day') : countOf(hours, 'hour');
  return `The range reaches beyond the server's retention of ${length}. Tasks that ended more than ${length} ago have expired, and are missing here`;
}
