/** Reads the end of a run backwards, without its first event, which has the workflow's input. */
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import type { HistoryEvent } from '../event-log/history-decoder';

type Page = temporal.api.workflowservice.v1.IGetWorkflowExecutionHistoryReverseResponse;

/** The server stores events in batches. The first has the start, and usually schedules the first workflow task. */
export const FIRST_BATCH_EVENTS = 2;
/** The size of a page counts batches. These are the usual and the highest mean number of events in a batch. */
const BATCH_EVENTS = { usual: 1.5, highest: 4 };

/**
 * Returns the events with the ids `first` to `last`, in order. Event 2 may be missing if it only schedules a workflow
 * task. Returns undefined if the server does not return them all. External payloads are not retrieved.
 */
export async function readTail(
  client: Client,
  execution: { workflowId: string; runId: string },
  [first, last]: readonly [number, number],
): Promise<HistoryEvent[] | undefined> {
  const events: HistoryEvent[] = [];
  let nextPageToken: Uint8Array | null = null;
  let wanted = first;
  for (let lowest = Infinity; lowest > wanted;) {
    if (nextPageToken?.length === 0) return undefined;
    const request = { namespace: client.options.namespace, execution, nextPageToken };
    const maximumPageSize = choosePageSize(wanted, Math.min(lowest - 1, last));
    const page: Page = await client.workflowService.getWorkflowExecutionHistoryReverse({
      ...request,
      maximumPageSize,
    });
    for (const event of page.history?.events ?? []) {
      const id = Number(event.eventId);
      if (lowest === Infinity ? id < last : id !== lowest - 1) return undefined;
      lowest = id;
      if (id >= first && id <= last) events.push(event);
      if (Number(event.workflowTaskStartedEventAttributes?.scheduledEventId) === FIRST_BATCH_EVENTS)
        wanted = Math.max(wanted, FIRST_BATCH_EVENTS + 1);
    }
    nextPageToken = page.nextPageToken ?? new Uint8Array();
  }
  return events.toReversed();
}

/** Pages become smaller towards the start of the run, so that none includes the first batch. */
function choosePageSize(first: number, last: number): number {
  const needed = Math.ceil((last - first + 1) / BATCH_EVENTS.usual);
  const safe = Math.floor((last - FIRST_BATCH_EVENTS) / BATCH_EVENTS.highest);
  return Math.max(1, Math.min(needed, safe));
}
