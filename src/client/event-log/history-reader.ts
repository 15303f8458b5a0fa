/** Reads a workflow's history from Temporal page by page, over all its runs. */
import type { Client, Connection } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { CadreError } from '../../core/errors/failures';
import type { HistoryFact } from '../../core/event-log/history-facts';
import { pause } from '../../util/waiting';
import { isNotFound } from '../connection/grpc-status';
import { unlessOverLimit } from '../connection/server-limits';
import {
  extstoreInboundOptions,
  visit,
  walkGetWorkflowExecutionHistoryResponse,
} from '../../util/sdk-internals/sdk-client';
import { type HistoryEvent, factsOf } from './history-decoder';
import { SerializationContexts } from './serialization-contexts';
import { WaitingReader, readPage } from './waiting-reader';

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
export async function retrieveExternal(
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
  try {
    if (!follow) yield* readPages(client, execution, signal);
    else if ((client.connection as Connection).testService) yield* pollRun(client, execution, signal);
    else yield* followRun(client, execution, signal);
  } catch (error) {
    // Throw the caller's reason for the abort, not the resulting error of the call.
    signal?.throwIfAborted();
    throw error;
  }
}

/** Yields the events that a run has now. */
async function* readPages(
  client: Client,
  execution: { workflowId: string; runId: string },
  signal: AbortSignal | undefined,
): AsyncGenerator<HistoryEvent> {
  const request = { namespace: client.options.namespace, execution, maximumPageSize: PAGE_BATCHES };
  let nextPageToken: Uint8Array = new Uint8Array();
  do {
    const page = await readPage(client, { ...request, nextPageToken, waitNewEvent: false }, signal);
    await retrieveExternal(client, page);
    yield* page.history?.events ?? [];
    nextPageToken = page.nextPageToken ?? new Uint8Array();
  } while (nextPageToken.length > 0);
}

/** Yields the events of a run until it closes. Polls while the server refuses waiting reads. */
async function* followRun(
  client: Client,
  execution: { workflowId: string; runId: string },
  signal: AbortSignal | undefined,
): AsyncGenerator<HistoryEvent> {
  const reader = new WaitingReader(client, signal);
  const request = { namespace: client.options.namespace, maximumPageSize: PAGE_BATCHES, waitNewEvent: true };
  let nextPageToken: Uint8Array = new Uint8Array();
  /** With {@link PRESENT_RUN}, polls must stay with the run that the events so far belong to. */
  let { runId } = execution;
  let last = 0;
  /** Id of the last polled event. Waiting reads continue from their own position, and so repeat events. */
  let polled = 0;
  for (;;) {
    const asked = nextPageToken.length > 0 ? execution : { ...execution, runId };
    const page = await reader.wait({ ...request, execution: asked, nextPageToken });
    if (page !== undefined) {
      await retrieveExternal(client, page);
      for (const event of page.history?.events ?? []) {
        if (Number(event.eventId) <= polled) continue;
        last = Number(event.eventId);
        if (execution.runId === PRESENT_RUN) runId = findRunId(event) ?? runId;
        reader.noteNews();
        yield event;
      }
      nextPageToken = page.nextPageToken ?? new Uint8Array();
      if (nextPageToken.length === 0) return;
      continue;
    }
    const startedAt = performance.now();
    const run = await reader.describe({ ...execution, runId });
    if (run !== undefined) {
      ({ runId } = run);
      for await (const event of readBetween(client, { ...execution, runId }, [last, run.events], signal)) {
        last = polled = Number(event.eventId);
        reader.noteNews();
        yield event;
      }
      if (run.isClosed && last >= run.events) return;
    }
    await reader.pause(performance.now() - startedAt);
  }
}

/** Yields the events after the id `from`, up to the id `to`. Ends early if the server refuses a read at a limit. */
async function* readBetween(
  client: Client,
  execution: { workflowId: string; runId: string },
  [from, to]: readonly [number, number],
  signal: AbortSignal | undefined,
): AsyncGenerator<HistoryEvent> {
  if (to <= from) return;
  try {
    // The token of a waiting read does not work without waiting, so the read starts at the first event.
    for await (const event of readPages(client, execution, signal)) {
      // Later events may belong to a workflow task that the server has not stored, and can be replaced.
      if (Number(event.eventId) > to) return;
      if (Number(event.eventId) > from) yield event;
    }
  } catch (error) {
    unlessOverLimit(error);
  }
}

/** Returns the id of the run that `event` starts, as its first event or by a reset. */
function findRunId(event: HistoryEvent): string | undefined {
  const id =
    event.workflowExecutionStartedEventAttributes?.originalExecutionRunId ??
    event.workflowTaskFailedEventAttributes?.newRunId;
  return id === null || id === '' ? undefined : id;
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
