/** Reads a workflow's history from Temporal page by page, over all its runs. */
import type { Client, Connection } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { CadreError } from '../../core/failures';
import type { HistoryFact } from '../../core/history-facts';
import { orAborted } from '../../core/or-aborted';
import { pause } from '../../util/waiting';
import { isNotFound } from '../connection/grpc-status';
import {
  extstoreInboundOptions,
  visit,
  walkGetWorkflowExecutionHistoryResponse,
} from '../extensions/sdk-payloads';
import { type HistoryEvent, factsOf } from './history-decoder';
import { SerializationContexts } from './serialization-contexts';

/**
 * Run id with which Temporal finds the last run of a workflow. The facts of that run then have this `runId`
 * too.
 */
export const PRESENT_RUN = '';

/**
 * Maximum number of event batches per page. A batch has one event or a few. Without this limit, a page may
 * contain the whole history.
 */
const PAGE_BATCHES = 250;
/** Time in ms between two reads of a history on the time-skipping test server. */
const POLL_INTERVAL = 50;

export interface ReadOptions {
  /**
   * First run to read, or {@link PRESENT_RUN} for the last one. Default: the oldest run that the server still
   * has.
   */
  readonly firstRunId?: string;
  /** Last run to read. Default: the current run, and any later run that starts during the reading. */
  readonly lastRunId?: string;
  /** True: wait for further events until the task ends. Default false. */
  readonly follow?: boolean;
  readonly signal?: AbortSignal;
}

/** An event with its run. */
export interface RunEvent {
  readonly runId: string;
  readonly event: HistoryEvent;
}

/**
 * Yields the facts of a task in order, over all runs that the server still has. If the workflow was reset,
 * the replaced runs are left out. Rejects with the SDK's error if the task or the server cannot be found,
 * and with a typed error if a payload cannot be decoded.
 */
export async function* readFacts(
  client: Client,
  workflowId: string,
  options: ReadOptions = {},
): AsyncGenerator<HistoryFact> {
  const converter = client.options.loadedDataConverter;
  const contexts = new SerializationContexts(client.options.namespace, workflowId);
  for await (const { runId, event } of readHistory(client, workflowId, options)) {
    for (const fact of await factsOf(converter, event, { workflowId, runId, contexts })) yield fact;
  }
}

/** Yields the events of a workflow in Temporal's format. See {@link readFacts}. */
export async function* readHistory(
  client: Client,
  workflowId: string,
  options: ReadOptions = {},
): AsyncGenerator<RunEvent> {
  const { firstRunId, lastRunId } = options;
  const runs = firstRunId === undefined ? await findRuns(client, workflowId, lastRunId) : [firstRunId];
  for (let runId = runs.shift(); runId !== undefined; runId = runs.shift()) {
    let next: string | undefined;
    for await (const event of readRun(client, { workflowId, runId }, options)) {
      next = event.workflowExecutionContinuedAsNewEventAttributes?.newExecutionRunId ?? next;
      yield { runId, event };
    }
    if (runs.length === 0 && lastRunId === undefined && next !== undefined && next !== '') runs.push(next);
  }
}

/**
 * Returns the runs up to `lastRunId` (default: the current run) that the server still has, oldest first.
 * Searches backwards from the last run, because the first run does not show a reset. Makes one call per run.
 */
export async function findRuns(client: Client, workflowId: string, lastRunId?: string): Promise<string[]> {
  const runs: string[] = [];
  let runId = lastRunId ?? (await client.workflow.getHandle(workflowId).describe()).runId;
  while (runId !== '' && !runs.includes(runId)) {
    let before: string;
    try {
      before = await runBefore(client, { workflowId, runId });
    } catch (error) {
      // The earlier run is past its retention.
      if (runs.length > 0 && isNotFound(error)) break;
      throw error;
    }
    runs.unshift(runId);
    runId = before;
  }
  return runs;
}

/** Returns the id of the run before `execution`. Returns an empty string for the first run. */
async function runBefore(client: Client, execution: { workflowId: string; runId: string }): Promise<string> {
  const { history } = await client.workflowService.getWorkflowExecutionHistory({
    namespace: client.options.namespace,
    execution,
    maximumPageSize: 1,
  });
  return history?.events?.[0]?.workflowExecutionStartedEventAttributes?.continuedExecutionRunId ?? '';
}

/** Replaces references to the converter's external storage by their payloads. */
async function retrieveExternal(
  client: Client,
  page: temporal.api.workflowservice.v1.IGetWorkflowExecutionHistoryResponse,
): Promise<void> {
  const { externalStorage } = client.options.loadedDataConverter;
  if (!externalStorage) return;
  if (extstoreInboundOptions === undefined)
    throw new CadreError(
      'SdkMismatch',
      'Cadre cannot read histories with `dataConverter.externalStorage` and this version of the Temporal SDK. Use version 1.24',
    );
  await visit(page, walkGetWorkflowExecutionHistoryResponse, extstoreInboundOptions(externalStorage));
}

/** Yields the events of one run. */
export async function* readRun(
  client: Client,
  execution: { workflowId: string; runId: string },
  { follow = false, signal }: ReadOptions = {},
): AsyncGenerator<HistoryEvent> {
  if (follow && (client.connection as Connection).testService) {
    yield* pollRun(client, execution, signal);
    return;
  }
  let nextPageToken: Uint8Array = new Uint8Array();
  // The SDK adds a listener to the signal for each call and removes none. So each call has its own signal.
  let call = new AbortController();
  const abort = (): void => call.abort();
  signal?.addEventListener('abort', abort);
  try {
    do {
      signal?.throwIfAborted();
      call = new AbortController();
      const request = {
        namespace: client.options.namespace,
        execution,
        nextPageToken,
        maximumPageSize: PAGE_BATCHES,
        waitNewEvent: follow,
      };
      // The signal does not end a call that uses a worker's connection.
      const asked = client.withAbortSignal(call.signal, () =>
        client.workflowService.getWorkflowExecutionHistory(request),
      );
      const page = await orAborted(asked, call.signal);
      await retrieveExternal(client, page);
      yield* page.history?.events ?? [];
      nextPageToken = page.nextPageToken ?? new Uint8Array();
    } while (nextPageToken.length > 0);
  } catch (error) {
    // Throw the caller's reason for the abort, not the resulting error of the call.
    signal?.throwIfAborted();
    throw error;
  } finally {
    signal?.removeEventListener('abort', abort);
  }
}

/** Follows a run on the time-skipping test server, which fails or omits events if a request waits for new ones. */
async function* pollRun(
  client: Client,
  { workflowId, runId }: { workflowId: string; runId: string },
  signal: AbortSignal | undefined,
): AsyncGenerator<HistoryEvent> {
  let last = 0;
  for (let execution = { workflowId, runId }; ; await pause(POLL_INTERVAL, signal)) {
    const run = await client.workflow.getHandle(workflowId, execution.runId).describe();
    execution = { workflowId, runId: run.runId };
    for await (const event of readRun(client, execution, signal && { signal })) {
      if (Number(event.eventId) <= last) continue;
      last = Number(event.eventId);
      yield event;
    }
    if (run.status.name !== 'RUNNING') return;
  }
}
