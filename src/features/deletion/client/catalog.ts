/** Finds the workflow runs of a team. It decodes no memos, so an unreadable one cannot hide a run. */
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { taskQueue } from '../../../core/names';
import { unlessNotFound } from '../../../client/connection/grpc-status';

export interface Run {
  readonly id: string;
  readonly runId: string;
  readonly type: string;
  readonly queue: string;
  readonly startedAt: number;
  /** Absent while the run is open. */
  readonly endedAt?: number;
  /** True if Cadre's client started it. */
  readonly hasGoal: boolean;
}

/** After this many searches, one list of all runs is cheaper: a server answers about 10 searches per second. */
const SEARCHES_MAXIMUM = 20;

/** Returns the id without the endings of rows, resumes and forks. */
export function baseId(id: string): string {
  return id.replace(/(?:\.row-\d+|\.resume|\.fork-\d+)+$/, '');
}

/** Returns the latest run with this id, in any team. Unlike lists, the answer is up to date. */
export async function describeRun(client: Client, id: string, runId = ''): Promise<Run | undefined> {
  const request = { namespace: client.options.namespace, execution: { workflowId: id, runId } };
  const found = await client.workflowService.describeWorkflowExecution(request).catch(unlessNotFound);
  if (!found?.workflowExecutionInfo) return undefined;
  return { ...runOf(found.workflowExecutionInfo), queue: found.executionConfig?.taskQueue?.name ?? '' };
}

export async function listRuns(client: Client, queue: string, condition?: string): Promise<Run[]> {
  const query = `TaskQueue = "${queue}"${condition === undefined ? '' : ` AND ${condition}`}`;
  const runs: Run[] = [];
  let nextPageToken: Uint8Array = new Uint8Array();
  do {
    const request = { namespace: client.options.namespace, query, pageSize: 1000, nextPageToken };
    const page = await client.workflowService.listWorkflowExecutions(request);
    runs.push(...page.executions.map(runOf));
    ({ nextPageToken } = page);
  } while (nextPageToken.length > 0);
  return runs;
}

/** The server's list of a team's runs, which is about a second behind. */
export class Catalog {
  private searches = 0;
  private whole: Promise<{ byStart: Run[]; byBase: Map<string, Run[]> }> | undefined;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  async all(): Promise<readonly Run[]> {
    return (await this.load()).byStart;
  }

  /** Returns the runs of `id` and of its rows, resumes and forks. */
  async relatives(id: string): Promise<Run[]> {
    const base = baseId(id);
    const found =
      (await this.search(`WorkflowId STARTS_WITH ${JSON.stringify(id)}`)) ??
      (await this.load()).byBase.get(base) ??
      [];
    return found.filter((run) => baseId(run.id) === base && (run.id === id || run.id.startsWith(`${id}.`)));
  }

  async startedBetween(from: number, to: number): Promise<Run[]> {
    const [start, end] = [from, to].map((time) => new Date(time).toISOString());
    const found = await this.search(`StartTime BETWEEN "${start}" AND "${end}"`);
    if (found !== undefined) return found;
    const { byStart } = await this.load();
    return byStart.slice(firstFrom(byStart, from), firstFrom(byStart, to + 1));
  }

  private async search(condition: string): Promise<Run[] | undefined> {
    if (this.whole !== undefined || ++this.searches > SEARCHES_MAXIMUM) return undefined;
    return listRuns(this.client, taskQueue(this.cadre), condition);
  }

  private load(): NonNullable<Catalog['whole']> {
    return (this.whole ??= listRuns(this.client, taskQueue(this.cadre)).then((runs) => {
      const byBase = new Map<string, Run[]>();
      for (const run of runs) {
        const group = byBase.get(baseId(run.id)) ?? [];
        byBase.set(baseId(run.id), group);
        group.push(run);
      }
      return { byStart: runs.sort((a, b) => a.startedAt - b.startedAt), byBase };
    }));
  }
}

function firstFrom(byStart: readonly Run[], time: number): number {
  let [low, high] = [0, byStart.length];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if ((byStart[middle]?.startedAt ?? time) < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

function runOf(info: temporal.api.workflow.v1.IWorkflowExecutionInfo): Run {
  return {
    id: info.execution?.workflowId ?? '',
    runId: info.execution?.runId ?? '',
    type: info.type?.name ?? '',
    queue: info.taskQueue ?? '',
    startedAt: timeOf(info.startTime ?? {}),
    ...(info.closeTime ? { endedAt: timeOf(info.closeTime) } : {}),
    hasGoal: Boolean(info.memo?.fields?.['goal']),
  };
}

function timeOf({
  seconds,
  nanos,
}: NonNullable<temporal.api.workflow.v1.IWorkflowExecutionInfo['startTime']>): number {
  return Number(seconds ?? 0) * 1000 + Math.floor((nanos ?? 0) / 1e6);
}
