import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { readClose } from '../../../client/event-log/waiting-reader';

const CLOSE_EVENT = temporal.api.enums.v1.HistoryEventFilterType.HISTORY_EVENT_FILTER_TYPE_CLOSE_EVENT;

/**
 * Resolves when the current run of a workflow has closed. Unlike `result()`, it follows no later run, and does not
 * make a test server skip time.
 */
export async function waitForClose(client: Client, workflowId: string, signal: AbortSignal): Promise<void> {
  let nextPageToken: Uint8Array = new Uint8Array();
  do {
    signal.throwIfAborted();
    const request = {
      namespace: client.options.namespace,
      execution: { workflowId },
      historyEventFilterType: CLOSE_EVENT,
      waitNewEvent: true,
      nextPageToken,
    };
    const page = await readClose(client, request, signal);
    nextPageToken = page.nextPageToken ?? new Uint8Array();
  } while (nextPageToken.length > 0);
}
