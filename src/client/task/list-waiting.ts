/** Finds one page of waiting tasks with a bounded number of requests, however many tasks there are. */
import type { Client } from '@temporalio/client';
import { NEEDS_ATTENTION, WAITING_TENANT_MEMO, taskQueue } from '../../core/naming/names';
import { type ListedExecution, listExecutions } from '../listing/list-executions';
import { labelsOfMemo } from '../listing/read-labels';
import { formatWaitingCondition } from './list-tasks';

/** The position after a page. It names no task, because it may be that of another tenant. */
export interface WaitingCursor {
  /** Present after the first scan: the latest start that the list includes, in ms since 1970. */
  readonly startedUntil?: number;
  /** The start and the run id of the last task of the previous page. */
  readonly after?: readonly [number, string];
}

export interface WaitingPage {
  /** The earliest start comes first. Only the history of a task proves its tenant. */
  readonly ids: readonly string[];
  /** Absent on the last page. */
  readonly next?: WaitingCursor;
}

/** The server cannot sort a list, so one page scans up to this many running workflows, the latest first. */
const SCAN_MAXIMUM = 5000;
const LIST_SIZE = 500;

/** `isWanted` gets the tenant of each task whose memo shows it, and undefined for one that has none. */
export async function listWaitingPage(
  client: Client,
  cadre: string,
  { startedUntil, after }: WaitingCursor,
  size: number,
  isWanted: (tenant: string | undefined) => boolean,
): Promise<WaitingPage> {
  // The server's times are finer than a millisecond.
  const until =
    startedUntil === undefined ? '' : ` AND StartTime < "${new Date(startedUntil + 1).toISOString()}"`;
  const query = `TaskQueue = "${taskQueue(cadre)}" AND ${await formatWaitingCondition(client)}${until}`;
  const waiting: { readonly id: string; readonly place: readonly [number, string] }[] = [];
  let scanned = 0;
  let unscanned: WaitingCursor | undefined;
  for await (const execution of listExecutions(client, { query, pageSize: LIST_SIZE })) {
    const place = [execution.startTime.getTime(), execution.runId] as const;
    const isAhead = after === undefined || comparePlaces(place, after) > 0;
    if (isAhead && mayWaitFor(execution, isWanted)) waiting.push({ id: execution.workflowId, place });
    scanned += 1;
    if (scanned < SCAN_MAXIMUM) continue;
    unscanned = { startedUntil: place[0] };
    break;
  }
  const page = waiting.sort((a, b) => comparePlaces(a.place, b.place)).slice(0, size);
  const last = waiting.length > size ? page.at(-1) : undefined;
  const next = last ? { ...(startedUntil !== undefined && { startedUntil }), after: last.place } : unscanned;
  return { ids: page.map(({ id }) => id), ...(next && { next }) };
}

function mayWaitFor(execution: ListedExecution, isWanted: (tenant: string | undefined) => boolean): boolean {
  const { memo = {}, unreadable } = execution;
  if (typeof memo[NEEDS_ATTENTION] !== 'string') return false;
  const tenant = memo[WAITING_TENANT_MEMO] ?? labelsOfMemo(execution).tenant;
  return unreadable !== undefined || typeof tenant !== 'string' || isWanted(tenant || undefined);
}

function comparePlaces(
  [timeA, runA]: readonly [number, string],
  [timeB, runB]: readonly [number, string],
): number {
  return timeA - timeB || runA.localeCompare(runB, 'en');
}
