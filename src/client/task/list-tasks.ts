import type { Client } from '@temporalio/client';
import {
  BATCH_WORKFLOW,
  BUDGET_WORKFLOW,
  NEEDS_ATTENTION,
  PROGRESS_MEMO,
  SAGA_WORKFLOW,
  TASK_WORKFLOW,
  UNDO_BATCH_WORKFLOW,
  originalId,
  taskQueue,
} from '../../core/naming/names';
import { isRecord } from '../../core/values/json';
import { type ModelUsage, addUsage } from '../../core/budget/usage';
import { MAY_NEED_ATTENTION, hasAttentionAttribute } from './attention-attribute';
import { type ExecutionStatus, executionStatus } from '../listing/execution-status';
import { firstStarts } from '../listing/first-starts';
import { type ListedExecution, listExecutions } from '../listing/list-executions';
import { NOT_A_SERVICE } from '../listing/listed';
import { type BatchTotals, NO_ROWS, parseRowId } from '../../core/task/rows';
import { omitUndefined } from '../../core/values/omit-undefined';
import { undoStatusOf } from './undo-status';
import type { UndoExtent, UndoStatus } from '../../core/saga/take-back';
import type { TaskSelection } from '../../core/task/selection';
import type { TaskLabels } from '../../core/task/labels';
import { labelsOfMemo, readTotalUsage } from '../listing/read-labels';

/** A task or saga in a list. */
export interface TaskSummary {
  readonly id: string;
  readonly runId: string;
  readonly kind: 'task' | 'saga' | 'batch' | 'workflow';
  /** Empty if the task was started without Cadre's client. */
  readonly goal: string;
  /** Name of the task in the configuration. Absent for a turn, a saga or a goal. */
  readonly task?: string;
  /** The agents that have run a step. Without a selection, only those that the memo names. */
  readonly agents?: readonly string[];
  readonly tenant?: string;
  /** Id of the thread of a turn. With a selection, also of a job. */
  readonly thread?: string;
  /** The owner of that thread. Without a selection, only if the turn's message has named it. */
  readonly owner?: string;
  /** Why the task has failed. The message has at most 200 characters. */
  readonly error?: { readonly type: string; readonly message: string };
  /** Number of the warnings of a completed task. `describe()` lists them. Absent if there are none. */
  readonly warnings?: number;
  /** Id of a step that waits for a person. Absent if there is none. */
  readonly needsAttention?: string;
  readonly status: ExecutionStatus;
  /** Present if the undo of the task or batch was requested after its end. */
  readonly undo?: UndoStatus;
  /**
   * Present if the task has undone its steps before its end. `partly`: a person has skipped a compensation. Without a
   * selection, only if the memo has it.
   */
  readonly undone?: UndoExtent;
  /** Start of the first run, in ms since 1970. */
  readonly startedAt: number;
  readonly endedAt?: number;
  /** Usage of models. Absent if there was none, and for a running task. */
  readonly usage?: readonly ModelUsage[];
  /**
   * Rows of a batch that have ended. About 500 rows are counted together. Absent for other kinds, and until the first rows are
   * counted.
   */
  readonly rows?: Pick<BatchTotals, 'completed' | 'failed' | 'tasks' | 'warnings'>;
  /**
   * Present if this client cannot decode the task, for example without its key. The goal may then be `(unreadable)`, and
   * `usage` and `rows` may be missing.
   */
  readonly unreadable?: { readonly type: string; readonly message: string };
}

export interface ListedTask {
  readonly execution: ListedExecution;
  readonly summary: TaskSummary;
}

export interface ListOptions extends TaskSelection {
  /** Maximum number of tasks that match. Default 20. */
  readonly limit?: number;
  /** True: only tasks, sagas and other workflows that wait for a person. */
  readonly needsAttention?: boolean;
}

/**
 * Lists the running tasks and sagas of a cadre first, then those that ended last. Only the latest run of a batch is listed. About a
 * second behind.
 */
export async function* listTasks(
  client: Client,
  cadre: string,
  options: Omit<ListOptions, keyof TaskSelection>,
): AsyncGenerator<TaskSummary> {
  for await (const { tasks } of listPages(client, cadre, options)) yield* tasks.map(({ summary }) => summary);
}

interface PageOptions extends Omit<ListOptions, keyof TaskSelection> {
  /** The earliest start of a task's last run, in ms since 1970. */
  readonly since?: number;
  /** Leaves out tasks that ended before this time. */
  readonly openSince?: number;
  readonly idPrefix?: string;
}

export interface ListedPage {
  readonly tasks: readonly ListedTask[];
  /** Number of workflows that were read for this page. Some workflows are not tasks. */
  readonly workflows: number;
}

const PAGE_SIZE_MAXIMUM = 200;

/** Yields the tasks of {@link listTasks} in pages. A page ends early after many other workflows, so that a caller can stop. */
export async function* listPages(
  client: Client,
  cadre: string,
  { limit = 20, needsAttention = false, since, openSince, idPrefix }: PageOptions,
): AsyncGenerator<ListedPage> {
  let left = limit;
  const which = needsAttention
    ? await formatWaitingCondition(client)
    : `(${NOT_A_SERVICE} OR WorkflowType = "${UNDO_BATCH_WORKFLOW}") AND ExecutionStatus != "ContinuedAsNew"`;
  const from = since === undefined ? '' : ` AND StartTime >= "${new Date(since).toISOString()}"`;
  const open =
    openSince === undefined
      ? ''
      : ` AND (ExecutionStatus = "Running" OR CloseTime >= "${new Date(openSince).toISOString()}")`;
  const ids = idPrefix === undefined ? '' : ` AND WorkflowId STARTS_WITH ${JSON.stringify(idPrefix)}`;
  const query = `TaskQueue = "${taskQueue(cadre)}" AND ${which}${from}${open}${ids}`;
  const pageSize = Math.min(Math.max(left, 1), PAGE_SIZE_MAXIMUM);
  let page: ListedExecution[] = [];
  let workflows = 0;
  const batches = new Set<string>();
  // An undo runs or has ended after its task, so it comes first.
  const undos = new Map<string, UndoStatus>();
  const endPage = async (): Promise<ListedPage> => {
    const ended = { tasks: await summaries(client, page, undos), workflows };
    [page, workflows] = [[], 0];
    return ended;
  };
  for await (const execution of listExecutions(client, { query, pageSize })) {
    if (workflows - page.length >= PAGE_SIZE_MAXIMUM) yield await endPage();
    workflows += 1;
    const [original, undo] = [originalId(execution.workflowId), undoStatusOf(execution)];
    if (undo !== undefined && undos.get(original) !== 'done') undos.set(original, undo);
    if (execution.type === UNDO_BATCH_WORKFLOW || (undo === 'done' && parseRowId(original))) continue;
    if (!isListed(toSummary(execution), needsAttention)) continue;
    if (execution.type === BATCH_WORKFLOW) {
      // A batch whose failed rows ran again has several runs. The latest is listed first.
      if (batches.has(execution.workflowId)) continue;
      batches.add(execution.workflowId);
    }
    if (left-- <= 0) break;
    page.push(execution);
    if (page.length >= pageSize) yield await endPage();
  }
  yield await endPage();
}

/** Returns the part of a query for the workflows that may wait for a person. Their memos decide. */
export async function formatWaitingCondition(client: Client): Promise<string> {
  const attention = (await hasAttentionAttribute(client)) ? MAY_NEED_ATTENTION : '';
  return `ExecutionStatus = "Running" AND WorkflowType != "${BUDGET_WORKFLOW}"${attention}`;
}

/** Your own workflow is a task if Cadre's client has started it, which gives it a goal. */
function isListed({ kind, goal, needsAttention }: TaskSummary, onlyWaiting: boolean): boolean {
  return onlyWaiting ? needsAttention !== undefined : kind !== 'workflow' || goal !== '';
}

async function summaries(
  client: Client,
  executions: readonly ListedExecution[],
  undos: ReadonlyMap<string, UndoStatus>,
): Promise<ListedTask[]> {
  const starts = await firstStarts(client, executions);
  return executions.map((execution) => {
    const summary = toSummary(execution);
    const undo = undoStatusOf(execution) ? undefined : undos.get(originalId(summary.id));
    const startedAt = starts.get(execution.runId) ?? summary.startedAt;
    const listed = { ...summary, ...omitUndefined({ undo }), startedAt };
    return { execution, summary: withLabels(listed, labelsOfMemo(execution)) };
  });
}

export function withLabels({ agents: _agents, ...summary }: TaskSummary, labels: TaskLabels): TaskSummary {
  const { task, tenant, thread, owner, agents = [], error, startedAt = Infinity } = labels;
  // A tool that runs as a step has the name `AGENT--TOOL`.
  const shown = agents.filter((name) => !agents.some((other) => name.startsWith(`${other}--`)));
  return {
    ...summary,
    ...omitUndefined({ task, tenant, thread, owner, error: summary.status === 'failed' ? error : undefined }),
    ...omitUndefined({ warnings: summary.status === 'completed' ? labels.warnings : undefined }),
    ...omitUndefined({ undone: summary.status === 'running' ? undefined : labels.undone }),
    ...(shown.length > 0 && { agents: shown }),
    startedAt: Math.min(summary.startedAt, startedAt),
  };
}

function toSummary(execution: ListedExecution): TaskSummary {
  const { closeTime, memo, unreadable } = execution;
  const status = executionStatus(execution);
  const waits = memo?.[NEEDS_ATTENTION];
  const usage = readTotalUsage(memo);
  const progress = memo?.[PROGRESS_MEMO];
  return {
    id: execution.workflowId,
    runId: execution.runId,
    kind: KINDS[execution.type] ?? 'workflow',
    goal: typeof memo?.['goal'] === 'string' ? memo['goal'] : '',
    // A task that was terminated while it waited still has this memo.
    ...(typeof waits === 'string' && status === 'running' ? { needsAttention: waits } : {}),
    status,
    startedAt: execution.startTime.getTime(),
    ...(closeTime === undefined ? {} : { endedAt: closeTime.getTime() }),
    ...(usage === undefined ? {} : { usage: addUsage(...usage.values()) }),
    ...(isRecord(progress) ? { rows: rowsOf(progress) } : {}),
    ...(unreadable && { unreadable: { type: unreadable.type, message: unreadable.message } }),
  };
}

function rowsOf(progress: Partial<BatchTotals>): NonNullable<TaskSummary['rows']> {
  const { completed, failed, tasks, warnings } = { ...NO_ROWS, ...progress };
  return { completed, failed, tasks, ...omitUndefined({ warnings }) };
}

const KINDS: Readonly<Record<string, TaskSummary['kind']>> = {
  [TASK_WORKFLOW]: 'task',
  [SAGA_WORKFLOW]: 'saga',
  [BATCH_WORKFLOW]: 'batch',
};
