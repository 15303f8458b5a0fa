/**
 * Waits for the events of a workflow, also if the server has no place for another waiting read.
 *
 * A frontend limits the waiting reads of a namespace (`frontend.namespaceCount`). Reads that do not wait are exempt,
 * so a refused reader polls until a place is free. This works above the connection, because an app can pass its own.
 */
import type { Client, WorkflowClient } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { orAborted } from '../../core/time/or-aborted';
import { pause } from '../../util/waiting';
import { unlessOverLimit, withFallback } from '../connection/server-limits';

type Request = temporal.api.workflowservice.v1.IGetWorkflowExecutionHistoryRequest;
type Page = temporal.api.workflowservice.v1.IGetWorkflowExecutionHistoryResponse;

const RUNNING = temporal.api.enums.v1.WorkflowExecutionStatus.WORKFLOW_EXECUTION_STATUS_RUNNING;
/** The pause between two polls is this share of the time without news, within these bounds in ms. */
const POLL_SHARE = 0.25;
const POLL_MINIMUM = 200;
const POLL_MAXIMUM = 5000;
/** Other connections than Cadre's repeat a refused read for up to 40 s. The reader then polls this many times as long. */
const POLLING_FACTOR = 20;

interface RunProgress {
  readonly runId: string;
  readonly events: number;
  readonly isClosed: boolean;
}

/** The requests of one reader. Each returns undefined if the server refuses it at a limit. */
export class WaitingReader {
  private newsAt = performance.now();
  private pollsUntil = 0;

  constructor(
    private readonly client: Client,
    private readonly signal?: AbortSignal,
  ) {}

  /** Reads a page, and waits for its events. */
  async wait(request: Request): Promise<Page | undefined> {
    const askedAt = performance.now();
    if (askedAt < this.pollsUntil) return undefined;
    const page = await withFallback(() => readPage(this.client, request, this.signal)).catch(unlessOverLimit);
    const now = performance.now();
    if (page === undefined) this.pollsUntil = now + POLLING_FACTOR * (now - askedAt);
    return page;
  }

  async describe(execution: Request['execution']): Promise<RunProgress | undefined> {
    const { workflowService, options } = this.client;
    const request = { namespace: options.namespace, execution: execution ?? null };
    const answer = await workflowService.describeWorkflowExecution(request).catch(unlessOverLimit);
    const info = answer?.workflowExecutionInfo;
    if (!info) return undefined;
    const runId = info.execution?.runId ?? '';
    return { runId, events: Number(info.historyLength), isClosed: info.status !== RUNNING };
  }

  /** Makes the next polls come sooner. */
  noteNews(): void {
    this.newsAt = performance.now();
  }

  /** Waits until the next poll is due. `cost`: the time in ms of the last poll, so that a long history is read less often. */
  async pause(cost = 0): Promise<void> {
    const share = POLL_SHARE * (performance.now() - this.newsAt);
    await pause(Math.min(POLL_MAXIMUM, Math.max(POLL_MINIMUM, cost, share)), this.signal);
    this.signal?.throwIfAborted();
  }
}

/** Reads a page of a history. Rejects when `signal` aborts. */
export async function readPage(client: Client, request: Request, signal?: AbortSignal): Promise<Page> {
  const read = (): Promise<Page> => client.workflowService.getWorkflowExecutionHistory(request);
  if (signal === undefined) return read();
  signal.throwIfAborted();
  // The SDK adds a listener to the signal for each call and removes none. So each call has its own signal.
  const call = new AbortController();
  const abort = (): void => call.abort(signal.reason);
  signal.addEventListener('abort', abort);
  try {
    // The signal does not end a call that uses a worker's connection.
    return await orAborted(client.withAbortSignal(call.signal, read), call.signal);
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

/** Answers a waiting read of the event that closes a run. */
export async function readClose(client: Client, request: Request, signal?: AbortSignal): Promise<Page> {
  const reader = new WaitingReader(client, signal);
  for (let asked = request; ; await reader.pause()) {
    const page = await reader.wait(asked);
    if (page !== undefined) return page;
    const run = await reader.describe(asked.execution);
    if (run === undefined) continue;
    asked = { ...request, execution: { ...request.execution, runId: run.runId }, nextPageToken: null };
    if (!run.isClosed) continue;
    const direct = { ...asked, waitNewEvent: false };
    const closed = await readPage(client, direct, signal).catch(unlessOverLimit);
    if (closed !== undefined) return closed;
  }
}

/** Returns the result of a workflow as the SDK's `result()` does, but outlasts the limits of the server. */
export function waitForResult(client: Client, workflowId: string, runId?: string): Promise<unknown> {
  const workflowService: unknown = Object.create(client.workflowService, {
    getWorkflowExecutionHistory: { value: (request: Request) => readClose(client, request) },
  });
  const view = Object.create(client.workflow, {
    workflowService: { value: workflowService },
  }) as WorkflowClient;
  return view.getHandle(workflowId, runId).result();
}
