/**
 * Works around a fault of the time-skipping server. It locks its clock for each workflow task, and for each signal
 * that a workflow sends. If the workflow is terminated before they end, the server never skips time again.
 */
import type { Client, WorkflowClientInterceptor, WorkflowExecution } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { pollUntil } from '../util/waiting';

type HistoryEvent = temporal.api.history.v1.IHistoryEvent;

/** Interval in ms. */
const POLL_INTERVAL = 10;
/** Longest wait in ms. The workflow may have no worker, or run a long local activity. */
const IDLE_WAIT = 10_000;

/** Returns the interceptor that delays a termination until the workflow has no such work in progress. */
export function terminateWhenIdle(client: Client): WorkflowClientInterceptor {
  return {
    async terminate(input, next): ReturnType<typeof next> {
      const isReady = async (): Promise<boolean> => isIdle(await readEvents(client, input.workflowExecution));
      // The termination itself reports errors, such as an unknown id.
      await pollUntil(isReady, { interval: POLL_INTERVAL, timeLimit: IDLE_WAIT }).catch(() => undefined);
      return next(input);
    },
  };
}

/** Reads a history without decoding its payloads. */
async function readEvents(client: Client, execution: WorkflowExecution): Promise<HistoryEvent[]> {
  const run = { namespace: client.options.namespace, execution };
  const events: HistoryEvent[] = [];
  let nextPageToken: Uint8Array = new Uint8Array();
  do {
    const page = await client.workflowService.getWorkflowExecutionHistory({ ...run, nextPageToken });
    events.push(...(page.history?.events ?? []));
    nextPageToken = page.nextPageToken;
  } while (nextPageToken.length > 0);
  return events;
}

function isIdle(events: readonly HistoryEvent[]): boolean {
  let hasTask = false;
  let signals = 0;
  for (const event of events) {
    if (event.workflowTaskScheduledEventAttributes) hasTask = true;
    if (event.workflowTaskCompletedEventAttributes) hasTask = false;
    if (event.signalExternalWorkflowExecutionInitiatedEventAttributes) signals += 1;
    if (event.externalWorkflowExecutionSignaledEventAttributes) signals -= 1;
    if (event.signalExternalWorkflowExecutionFailedEventAttributes) signals -= 1;
    if (event.workflowExecutionTerminatedEventAttributes) return true;
  }
  return !hasTask && signals === 0;
}
