/**
 * Finds out why Temporal invoked a function. The request does not contain the reason, but the histories show
 * the events just before.
 */
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { ANSWER_UPDATE, taskQueue } from '../../../core/naming/names';
import { tsToMs } from '../../../core/time/sdk-time';

type HistoryEvent = temporal.api.history.v1.IHistoryEvent;

/** Maximum time between the reason and the invocation, in ms. */
const BEFORE = 2000;
/** Maximum number of workflows to search, and of events per workflow. */
const WORKFLOWS = 20;
const EVENTS = 100;

/**
 * Returns the first event that needed a worker of this version of `cadre`, from 2 s before `began` on.
 * Returns undefined if there is none.
 */
export async function triggerOf(
  client: Client,
  { cadre, version }: { readonly cadre: string; readonly version: string },
  began: number,
): Promise<string | undefined> {
  const since = began - BEFORE;
  const isOpen = `(ExecutionStatus = "Running" OR CloseTime > "${new Date(since).toISOString()}")`;
  const isOfVersion = `TemporalWorkerDeploymentVersion = ${JSON.stringify(`${cadre}:${version}`)}`;
  const query = `TaskQueue = ${JSON.stringify(taskQueue(cadre))} AND ${isOfVersion} AND ${isOpen}`;
  // The SDK's list decodes memos, and this client has no codecs or keys.
  const request = { namespace: client.options.namespace, query, pageSize: WORKFLOWS };
  const { executions } = await client.workflowService.listWorkflowExecutions(request);
  const triggers = executions.map(({ execution }) =>
    firstTrigger(client, { workflowId: execution?.workflowId ?? '', runId: execution?.runId ?? '' }, since),
  );
  const found = (await Promise.all(triggers)).filter((trigger) => trigger !== undefined);
  return found.toSorted((one, other) => one.time - other.time)[0]?.text;
}

interface Trigger {
  /** Time of the event in ms since 1970. */
  readonly time: number;
  readonly text: string;
}

async function firstTrigger(
  { workflowService, options: { namespace } }: Client,
  execution: { readonly workflowId: string; readonly runId: string },
  since: number,
): Promise<Trigger | undefined> {
  const request = { namespace, execution, maximumPageSize: EVENTS };
  const { history } = await workflowService.getWorkflowExecutionHistoryReverse(request);
  for (const event of (history?.events ?? []).toReversed()) {
    const time = tsToMs(event.eventTime);
    const what = time < since ? undefined : describe(event);
    if (what !== undefined) return { time, text: `${what} ${execution.workflowId}` };
  }
  return undefined;
}

function describe(event: HistoryEvent): string | undefined {
  if (event.workflowExecutionStartedEventAttributes) return 'start of';
  if (event.timerFiredEventAttributes) return 'timer of';
  const {
    workflowExecutionSignaledEventAttributes: signal,
    workflowExecutionUpdateAcceptedEventAttributes: update,
  } = event;
  if (signal) return `signal ${signal.signalName} to`;
  if (!update) return undefined;
  const name = update.acceptedRequest?.input?.name;
  return name === ANSWER_UPDATE ? 'answer to' : `${name} of`;
}
