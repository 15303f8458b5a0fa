/**
 * The cost of all model calls of a cadre. Ended tasks have their usage in their memo. For running and
 * terminated tasks, it is read from the history.
 *
 * 1. Each call counts once. A task that resumes another one also has the usage of that task, so this is
 *    subtracted.
 * 2. The result names the tasks that were not read.
 * 3. For a period, the usage that a task had reported before its start is subtracted.
 */
import type { Client } from '@temporalio/client';
import {
  type Cost,
  type CostKey,
  type TaskUsage,
  type UsageByAgent,
  addCosts,
  readUsageMemo,
  totalCost,
  subtractUsage,
  usageByAgent,
} from '../../core/budget/cost';
import { totalOf } from '../../core/budget/usage';
import {
  BATCH_MEMO,
  HAND_OVER_MEMO,
  SERVICE_WORKFLOWS,
  TENANT_MEMO,
  UNDO_MEMO,
  USAGE_MEMO,
  originalId,
  resumeId,
  taskQueue,
} from '../../core/naming/names';
import { TaskProjection } from '../../core/event-log/projection';
import type { TaskState } from '../../core/event-log/state';
import { executionStatus } from '../listing/execution-status';
import { type ListedExecution, listExecutions } from '../listing/list-executions';
import { isNotFound } from '../connection/grpc-status';
import { PRESENT_RUN, type ReadOptions, readFacts } from '../event-log/history-reader';
import { type UnreadableTask, readEachTask } from '../listing/unreadable-task';
import { omitUndefined } from '../../core/values/omit-undefined';
import { isTenant } from '../../core/task/task-scope';
import { parseRowId } from '../../core/task/rows';
import { withoutMappedUsage } from '../../core/task/usage';
import type { Mapped } from '../../core/delegation/types';

/** Cost of a cadre's model calls. */
export interface CadreCost<By extends CostKey = CostKey> {
  readonly by: By;
  /** Start of the period in ms since 1970. Absent: all tasks that the server still has. */
  readonly since?: number;
  /**
   * Ids of counted tasks that began before `since`, and so may add earlier calls: a step counts with all its calls
   * when it ends, and so does a batch. Absent if there are none.
   */
  readonly beganEarlier?: readonly string[];
  /** Costs sorted by key. */
  readonly costs: readonly Cost[];
  readonly total: Cost;
  /** Number of tasks that called models. */
  readonly tasks: number;
  /**
   * Ids of tasks that are missing in the costs: those in `unreadable`, and running or terminated ones beyond the
   * {@link HISTORIES_MAXIMUM} histories that are read.
   */
  readonly unread: readonly string[];
  /** Tasks that this client cannot decode, with the reasons. Absent if there are none. */
  readonly unreadable?: readonly UnreadableTask[];
}

export interface CostOptions<By extends CostKey = CostKey> {
  /**
   * Grouping of the costs. Default `agent`. The day is the date in UTC on which a task ended, or today for
   * running tasks. Tasks without a tenant have the key `(none)`.
   */
  readonly by?: By;
  /** Start of the period in ms since 1970. Steps that ended before it do not count. Default: all tasks. */
  readonly since?: number;
}

/**
 * Maximum number of histories that are read. If there are more tasks without usage in their memo, only the
 * latest count.
 */
const HISTORIES_MAXIMUM = 200;
const READ_AT_ONCE = 8;
const DAY_LENGTH = 'yyyy-mm-dd'.length;

/**
 * Returns the cost of the model calls of a cadre's tasks. Needs no worker. About a second behind. If there are tasks
 * and none can be decoded, throws the error of the first one.
 */
export async function readCost(
  client: Client,
  cadre: string,
  { by = 'agent', since }: CostOptions = {},
): Promise<CadreCost> {
  const runs = listExecutions(client, { query: costQuery(cadre, since) });
  if (since === undefined) return sumUsage(await readCadreUsage(client, runs), { by });

  const open = await listOpenAt(client, cadre, since);
  const began = new Set<string>();
  let historiesLeft = HISTORIES_MAXIMUM;
  const usage = await readCadreUsage(client, runs, async (run, read) => {
    const task = await read();
    if (task.usage.size === 0) return task;
    const earlier = open.get(run.workflowId);
    const isBatch = run.memo?.[BATCH_MEMO] !== undefined;
    let rest = task.usage;
    // A later task may have the same id.
    const isSameTask = earlier?.runId === run.runId || earlier?.status.name === 'CONTINUED_AS_NEW';
    if (earlier !== undefined && isSameTask && !isBatch && historiesLeft-- > 0) {
      const reported = await newUsage(client, run, await readUsageAt(client, earlier, since));
      rest = subtractUsage(rest, reported.usage);
    }
    if (rest.size > 0 && (earlier !== undefined || (await continuesEarlierWork(client, run, since))))
      began.add(task.task);
    return { ...task, usage: rest };
  });
  return { ...sumUsage(usage, { by, since }), ...(began.size > 0 && { beganEarlier: [...began].sort() }) };
}

/** Returns the runs that were open at `time` by their workflow id, including those that have continued as new. */
async function listOpenAt(client: Client, cadre: string, time: number): Promise<Map<string, CostRun>> {
  const query = [...listConditions(cadre, time), `StartTime < "${new Date(time).toISOString()}"`].join(
    ' AND ',
  );
  const open = new Map<string, CostRun>();
  for await (const run of listExecutions(client, { query })) open.set(run.workflowId, toCostRun(run));
  return open;
}

/** A continued batch and the resume of a terminated task also count the calls of the workflow before them. */
async function continuesEarlierWork(client: Client, run: CostRun, time: number): Promise<boolean> {
  const { workflowId, memo } = run;
  const isContinued =
    memo?.[BATCH_MEMO] !== undefined ||
    (workflowId.endsWith(RESUMED) &&
      (await memoOfTask(client, workflowId.slice(0, -RESUMED.length))) === undefined);
  if (!isContinued) return false;
  const query = `WorkflowId = ${JSON.stringify(originalId(workflowId))} AND StartTime < "${new Date(time).toISOString()}"`;
  return (await client.workflow.count(query)).count > 0;
}

/** The fields of a listed workflow that decide its cost. */
export type CostRun = Pick<ListedExecution, 'workflowId' | 'runId' | 'closeTime' | 'memo' | 'unreadable'> & {
  readonly status: { readonly name: string };
};

/** Returns `run` without the fields that costs do not need. */
export function toCostRun({ workflowId, runId, status, closeTime, memo = {}, unreadable }: CostRun): CostRun {
  const fields = [USAGE_MEMO, BATCH_MEMO, HAND_OVER_MEMO, TENANT_MEMO, UNDO_MEMO].filter(
    (name) => name in memo,
  );
  return {
    workflowId,
    runId,
    status,
    memo: Object.fromEntries(fields.map((name) => [name, memo[name]])),
    ...omitUndefined({ closeTime, unreadable }),
  };
}

/** The usage of all tasks that called models, before it is grouped. */
export interface CadreUsage extends Pick<CadreCost, 'unread' | 'unreadable'> {
  readonly tasks: readonly TaskUsage[];
}

/** Reads the usage of `runs`, which are in the server's order. `recall` may return an earlier result of `read`. */
export async function readCadreUsage(
  client: Client,
  runs: AsyncIterable<CostRun> | Iterable<CostRun>,
  recall = (_run: CostRun, read: () => Promise<TaskUsage>): Promise<TaskUsage> => read(),
): Promise<CadreUsage> {
  const { withMemo, withoutMemo, withoutUsage } = await find(runs);
  const reads = [
    ...withMemo.map((one) => ({ id: one.workflowId, read: () => recall(one, () => ofMemo(client, one)) })),
    ...withoutMemo
      .slice(0, HISTORIES_MAXIMUM)
      .map((one) => ({ id: one.workflowId, read: () => recall(one, () => ofHistory(client, one)) })),
  ];
  const { values, unreadable, error } = await readEachTask(reads, READ_AT_ONCE, ({ read }) => read());
  if (error !== undefined && values.length + withoutUsage === 0) throw error;
  return {
    tasks: values.filter(({ usage }) => usage.size > 0),
    unread: [
      ...withoutMemo.slice(HISTORIES_MAXIMUM).map(({ workflowId }) => workflowId),
      ...unreadable.map(({ id }) => id),
    ],
    ...(unreadable.length === 0 ? {} : { unreadable }),
  };
}

export function sumUsage(
  { tasks, ...missing }: CadreUsage,
  options: Pick<CadreCost, 'by' | 'since'>,
): CadreCost {
  const costs = addCosts(tasks, options.by);
  return { ...options, costs, total: totalCost(costs), tasks: tasks.length, ...missing };
}

interface Found {
  /** Executions with their usage in the memo, or with a memo that cannot be decoded. */
  readonly withMemo: readonly CostRun[];
  /** Executions whose usage must be read from the history. */
  readonly withoutMemo: readonly CostRun[];
  /** Number of executions that have ended without calling a model. */
  readonly withoutUsage: number;
}

async function find(runs: AsyncIterable<CostRun> | Iterable<CostRun>): Promise<Found> {
  const withMemo: CostRun[] = [];
  const withoutMemo: CostRun[] = [];
  const resumes = new Set<string>();
  let withoutUsage = 0;
  for await (const execution of runs) {
    const { workflowId } = execution;
    // A batch counts the calls of its rows.
    if (execution.memo?.[HAND_OVER_MEMO] !== undefined) continue;
    if (workflowId.endsWith(RESUMED)) resumes.add(workflowId);
    if (memoOf(execution) !== undefined || execution.unreadable !== undefined) withMemo.push(execution);
    // An execution that ended by itself has its usage in the memo. Without a memo, it called no models.
    else if (executionStatus(execution) === 'running' || isCutOff(execution)) withoutMemo.push(execution);
    else withoutUsage += 1;
  }
  const isResumed = (one: CostRun) => isCutOff(one) && resumes.has(resumeId(one.workflowId));
  return {
    withMemo: withoutRepeatedBatches(withMemo),
    withoutMemo: withoutMemo.filter((one) => !isResumed(one)),
    withoutUsage,
  };
}

/** The fields of a batch's input that its memo must have for costs. */
interface BatchMemo {
  readonly retries?: number;
  readonly tenant?: string;
  readonly mapped?: Mapped;
}

/** A batch that continues after a stop counts its earlier calls again, so keep only its run with the most calls. */
function withoutRepeatedBatches(executions: readonly CostRun[]): CostRun[] {
  const calls = (one: CostRun): number => totalOf([...(memoOf(one)?.values() ?? [])].flat()).calls;
  const kept = new Map<string, CostRun>();
  for (const one of executions) {
    const batch = one.memo?.[BATCH_MEMO] as BatchMemo | undefined;
    const key = `${one.workflowId} ${batch === undefined ? one.runId : (batch.retries ?? 0)}`;
    const other = kept.get(key);
    if (other === undefined || calls(one) > calls(other)) kept.set(key, one);
  }
  return [...kept.values()];
}

/**
 * Returns the visibility query for all workflows of the cadre that may have steps: tasks, sagas and your own
 * workflows.
 */
export function costQuery(cadre: string, since?: number): string {
  return [...listConditions(cadre, since), 'ExecutionStatus != "ContinuedAsNew"'].join(' AND ');
}

function listConditions(cadre: string, since: number | undefined): string[] {
  const ended = since === undefined ? [] : [`CloseTime >= "${new Date(since).toISOString()}"`];
  return [
    `TaskQueue = "${taskQueue(cadre)}"`,
    ...SERVICE_WORKFLOWS.map((type) => `WorkflowType != "${type}"`),
    ...ended.map((one) => `(ExecutionStatus = "Running" OR ${one})`),
  ];
}

function memoOf({ memo }: { readonly memo?: Record<string, unknown> }): UsageByAgent | undefined {
  return readUsageMemo(memo?.[USAGE_MEMO]);
}

function isCutOff(execution: CostRun): boolean {
  const status = executionStatus(execution);
  return status === 'terminated' || status === 'timedOut';
}

async function ofMemo(client: Client, execution: CostRun): Promise<TaskUsage> {
  const { memo = {}, unreadable } = execution;
  if (unreadable !== undefined) throw unreadable;
  const batch = memo[BATCH_MEMO] as BatchMemo | undefined;
  const tenant = batch?.tenant ?? memo[TENANT_MEMO];
  const own = await newUsage(client, execution, memoOf(execution) ?? new Map());
  const usage = { ...own, task: batch?.mapped?.by ?? own.task };
  return isTenant(tenant) ? { ...usage, tenant } : usage;
}

/** Reads the last run, which starts with the usage of all earlier runs. */
async function ofHistory(client: Client, execution: CostRun): Promise<TaskUsage> {
  const { workflowId, runId } = execution;
  const runs = isCutOff(execution) ? { firstRunId: runId, lastRunId: runId } : { firstRunId: PRESENT_RUN };
  const state = await readState(client, workflowId, runs);
  return {
    ...(await newUsage(client, execution, usageByAgent(withoutMappedUsage(state)))),
    tenant: state.tenant,
  };
}

/** Returns the usage that a run had reported before `time`. */
async function readUsageAt(
  client: Client,
  { workflowId, runId }: CostRun,
  time: number,
): Promise<UsageByAgent> {
  const state = await readState(client, workflowId, { firstRunId: runId, lastRunId: runId }, time);
  return usageByAgent(withoutMappedUsage(state));
}

async function readState(
  client: Client,
  workflowId: string,
  runs: ReadOptions,
  before = Infinity,
): Promise<TaskState> {
  const projection = new TaskProjection();
  try {
    for await (const fact of readFacts(client, workflowId, runs)) {
      if (fact.time >= before) break;
      projection.next(fact);
    }
  } catch (error) {
    // The execution has passed its retention since it was listed.
    if (!isNotFound(error)) throw error;
  }
  return projection.state;
}

async function newUsage(
  client: Client,
  { workflowId, closeTime, memo }: CostRun,
  usage: UsageByAgent,
): Promise<TaskUsage> {
  const day = (closeTime ?? new Date()).toISOString().slice(0, DAY_LENGTH);
  // The undo of a row starts without the row's usage, which its batch counts.
  const isOfRow = memo?.[UNDO_MEMO] === true && parseRowId(originalId(workflowId)) !== undefined;
  const before = usage.size === 0 || isOfRow ? undefined : await usageBefore(client, workflowId);
  return { task: workflowId, day, usage: before === undefined ? usage : subtractUsage(usage, before) };
}

/**
 * A resumed task starts with the usage of the task before it. Returns that usage if it already counts for the
 * earlier task, otherwise undefined. A terminated task does not count by itself, so the search continues with
 * the task before it.
 */
async function usageBefore(client: Client, id: string): Promise<UsageByAgent | undefined> {
  for (let before = id; before.endsWith(RESUMED);) {
    before = before.slice(0, -RESUMED.length);
    const withMemo = await memoOfTask(client, before);
    if (withMemo !== undefined) return withMemo;
  }
  return undefined;
}

/** Returns undefined also if the task is past its retention. */
async function memoOfTask(client: Client, id: string): Promise<UsageByAgent | undefined> {
  try {
    return memoOf(await client.workflow.getHandle(id).describe());
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}

const RESUMED = resumeId('');
