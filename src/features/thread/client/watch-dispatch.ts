/** Checks that a worker takes a dispatched turn. */
import type { Client } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { hasNoWorker } from '../../../client/deployment/no-worker';
import { METADATA_QUERY, queryAwake } from '../../../client/deployment/query-awake';
import { type ReadOptions, readRun } from '../../../client/event-log/history-reader';
import { CadreError } from '../../../core/errors/failures';
import { taskQueue } from '../../../core/naming/names';
import { isTurn } from '../../../core/thread/turn-of-task';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { waitForWorker } from './wait-for-worker';
import type { Dispatch } from './dispatch-turn';
import type { ThreadClient } from './thread-client';

/** Time in ms after which a turn without a worker is reported. */
const REPORT_AFTER = 5000;
/** Time in ms after which a read that does not wait checks the result of a waiting one. */
const CHECK_AFTER = 2000;

/** Waits until a worker has the turn. Throws NoWorker, and the error of an outage. */
export async function confirmDispatch(
  client: Client,
  { workflowId, runId = '', outage }: Dispatch,
): Promise<void> {
  if (outage !== undefined) throw outage;
  if (workflowId === undefined) return;
  await waitForWorker(client, async () => {
    if (!isTurn(workflowId)) await queryAwake(client, workflowId, METADATA_QUERY);
    else await waitUntilTaken(client, { workflowId, runId });
    // A deletion may have removed the workflow. The turn's handle then reports that.
  }).catch(unlessNotFound);
}

/** An app's own Temporal client repeats a refused waiting read for longer than `send` waits, so this also polls. */
async function waitUntilTaken(client: Client, run: { workflowId: string; runId: string }): Promise<void> {
  const isTaken = async (options: ReadOptions): Promise<boolean> => {
    for await (const event of readRun(client, run, options))
      if (event.workflowTaskCompletedEventAttributes) return true;
    return false;
  };
  for (;;) {
    const signal = AbortSignal.timeout(CHECK_AFTER);
    try {
      await isTaken({ follow: true, signal });
      return;
    } catch (error) {
      if (error !== signal.reason) throw error;
    }
    if (await isTaken({})) return;
  }
}

/** Passes an outage or NoWorker to `onDelay`, without waiting. */
export function watchDispatch(
  { temporal, cadre, artifacts }: ThreadClient,
  turn: string,
  { workflowId: id, outage }: Dispatch,
  onDelay: (error: unknown) => void,
): void {
  if (outage !== undefined) onDelay(outage);
  if (id === undefined) return;
  const check = async (): Promise<void> => {
    if (await new TurnRecords(artifacts, turn).start.read()) return;
    if (await hasNoWorker(temporal, { id, queue: taskQueue(cadre) }))
      onDelay(new CadreError('NoWorker', `No worker runs workflows, so ${turn} waits until one starts`));
  };
  // The reader of the answer reports the errors of the store and the server.
  setTimeout(() => void check().catch(() => undefined), REPORT_AFTER).unref();
}
