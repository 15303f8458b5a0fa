import { CompleteAsyncError, Context } from '@temporalio/activity';
import type { Client } from '@temporalio/client';
import { electionId } from '../../core/naming/names';

/** Time limit in ms for the report of a term's end. */
export const REPORT_TIME_LIMIT = 1500;

interface ReportOptions {
  readonly client: Client;
  readonly namespace: string;
  readonly cadre: string;
}

/**
 * Runs `lead` as the current activity, and reports its outcome through the client. If that report fails, the term
 * ends with its lease.
 *
 * A leader sends no heartbeats through the SDK, because they would be billed in addition to its renewals. So the SDK
 * regards the activity as timed out: it cancels the activity, and drops its result.
 */
export async function leadAndReport(
  { client, namespace, cadre }: ReportOptions,
  lead: () => Promise<unknown>,
): Promise<never> {
  const { info, log } = Context.current();
  const { taskToken, activityId } = info;
  // Without the workflow id, the client would encrypt the report. The election must stay readable without a key.
  const workflowId = electionId(cadre);
  const options = {
    serializationContext: { type: 'activity', namespace, activityId, workflowId, isLocal: false },
  } as const;
  const report = (send: () => Promise<void>): Promise<void> =>
    client
      .withDeadline(Date.now() + REPORT_TIME_LIMIT, send)
      .catch((error: unknown) => log.debug('The end of the term was not reported', { error }));
  await lead().then(
    (result) => report(() => client.activity.complete(taskToken, result, options)),
    (error: unknown) => {
      log.warn('The term has failed', { error });
      return report(() => client.activity.fail(taskToken, error, options));
    },
  );
  throw new CompleteAsyncError();
}
