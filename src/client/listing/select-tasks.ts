/** Finds the tasks of a selection. Only its time enters a query, so no name can change that query. */
import type { Client, WorkflowExecutionInfo } from '@temporalio/client';
import { valueAt } from '../../core/values/json';
import { BATCH_MEMO, BATCH_WORKFLOW, originalId } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type FixedSelection, fixSelection } from '../../core/task/selection';
import type { TaskLabels } from '../../core/task/labels';
import { mapConcurrently } from '../../util/map-concurrently';
import { unlessNotFound } from '../connection/grpc-status';
import {
  type ListOptions,
  type ListedTask,
  type TaskSummary,
  listPages,
  withLabels,
} from '../task/list-tasks';
import type { TaskSource } from '../task/task-source';
import { undoStatusOf } from '../task/undo-status';
import { type ListedExecution, listExecutions } from './list-executions';
import { ranOnVersion } from './ran-on-version';
import { labelsOfMemo, readLabels } from './read-labels';
import { readThreadOfTask } from './read-thread';
import { orUnreadable } from './unreadable-task';
import { testClocks } from '../clock';

/** A task with `unreadable` may or may not match. Report it, and do not act on it. */
export interface SelectedTask extends TaskSummary {
  /** Id of the task that has mapped this batch or row. A called task is a step of its caller, which is selected itself. */
  readonly caller?: string;
}

/** A `CadreClient`. The kernel cannot read the rows of a batch. */
export interface SelectionSource extends TaskSource {
  readRowLabels(batch: Pick<WorkflowExecutionInfo, 'workflowId' | 'memo'>): Promise<TaskLabels>;
}

/** A part of the list that was compared with a selection. */
export interface CheckedTasks {
  /** Number of workflows in the part. */
  readonly count: number;
  readonly matches: readonly SelectedTask[];
}

const READS_AT_ONCE = 10;
/** A caller that stops early has caused at most this many needless reads. */
const READ_AHEAD = 40;

/** Yields every match in the order of the list. Workflows that undo a task are left out: that task has `undo`. `isWanted` skips tasks before any history is read. */
export async function* selectTasks(
  source: SelectionSource,
  cadre: string,
  selection: FixedSelection,
  needsAttention = false,
  isWanted?: (task: TaskSummary) => boolean,
): AsyncGenerator<SelectedTask> {
  for await (const { matches } of checkTasks(source, cadre, selection, needsAttention, isWanted))
    yield* matches;
}

/** Like {@link selectTasks}, but also yields parts without a match, so that a caller can pause at any point. */
export async function* checkTasks(
  source: SelectionSource,
  cadre: string,
  selection: FixedSelection,
  needsAttention = false,
  isWanted: (task: TaskSummary) => boolean = () => true,
  openSince?: number,
): AsyncGenerator<CheckedTasks> {
  const times = omitUndefined({ since: selection.since, openSince });
  const options = { limit: Infinity, needsAttention, ...times };
  // A task that ends during the listing can appear on two pages.
  const seen = new Set<string>();
  for await (const page of listPages(source.temporal, cadre, options)) {
    const tasks = page.tasks.filter(
      ({ execution, summary }) => (needsAttention || !undoStatusOf(execution)) && isWanted(summary),
    );
    if (tasks.length < page.workflows) yield { count: page.workflows - tasks.length, matches: [] };
    while (tasks.length > 0) {
      const read = await mapConcurrently(tasks.splice(0, READ_AHEAD), READS_AT_ONCE, async (task) => {
        if (seen.has(task.summary.id)) return undefined;
        seen.add(task.summary.id);
        // The list is behind, so it may name a deleted task.
        const match = await orUnreadable(() =>
          readMatch(source, cadre, task, selection).catch(unlessNotFound),
        );
        if ('value' in match) return match.value;
        return { ...task.summary, unreadable: { type: match.error.type, message: match.error.message } };
      });
      yield { count: read.length, matches: read.filter((task) => task !== undefined) };
    }
  }
}

/** Yields the tasks that were open at the start of the range, and match the other fields of the selection. */
export async function* selectEarlierTasks(
  source: SelectionSource,
  cadre: string,
  { since, until: _until, ...selection }: FixedSelection,
  isWanted: (task: TaskSummary) => boolean = () => true,
): AsyncGenerator<SelectedTask> {
  if (since === undefined) return;
  // Only later reads find the first start of a resume or a batch.
  const mayBeEarlier = (task: TaskSummary): boolean =>
    (task.startedAt < since || task.kind === 'batch' || originalId(task.id) !== task.id) && isWanted(task);
  for await (const { matches } of checkTasks(source, cadre, selection, false, mayBeEarlier, since))
    yield* matches.filter(({ startedAt }) => startedAt < since);
}

/** Yields the first `limit` matches. Throws InputInvalid at once, or with the first item if the server skips time. */
export function listSelected(
  source: SelectionSource,
  cadre: string,
  options: ListOptions,
): AsyncGenerator<TaskSummary> {
  const clock = testClocks.get(source.temporal);
  if (clock === undefined) return listMatches(source, cadre, fixSelection(options, Date.now()), options);
  return (async function* () {
    yield* listMatches(source, cadre, fixSelection(options, await clock.now()), options);
  })();
}

async function* listMatches(
  source: SelectionSource,
  cadre: string,
  selection: FixedSelection,
  { limit = 20, needsAttention }: ListOptions,
): AsyncGenerator<TaskSummary> {
  let left = limit;
  if (left <= 0) return;
  for await (const { caller: _caller, ...task } of selectTasks(source, cadre, selection, needsAttention)) {
    yield task;
    if (--left <= 0) return;
  }
}

/** Returns undefined if the task does not match. The cheap checks come first. */
async function readMatch(
  source: SelectionSource,
  cadre: string,
  { execution, summary }: ListedTask,
  selection: FixedSelection,
): Promise<SelectedTask | undefined> {
  const { temporal } = source;
  const { since = -Infinity, until = Infinity, tenant, deployment, buildId } = selection;
  const isBatch = summary.kind === 'batch';
  if (tenant !== undefined && !summary.unreadable && (summary.tenant ?? tenant) !== tenant) return undefined;
  const runs = isBatch ? await listBatchRuns(temporal, execution) : [execution];
  const startedAt = Math.min(summary.startedAt, ...runs.map(({ startTime }) => startTime.getTime()));
  if (startedAt < since || startedAt > until) return undefined;

  let task: SelectedTask = { ...summary, startedAt };
  if (!summary.unreadable) {
    let labels = isBatch ? labelsOfMemo(execution) : await readLabels(temporal, execution);
    if (isBatch && !hasNames(labels, selection))
      labels = { ...labels, ...(await source.readRowLabels(execution)) };
    task = { ...withLabels(task, labels), ...omitUndefined({ caller: labels.caller }) };
    if (summary.kind === 'workflow') labels = { task: execution.type, ...labels };
    if (!hasNames(labels, selection) || task.startedAt < since) return undefined;
    if (tenant !== undefined && labels.tenant !== tenant) return undefined;
  }
  if (deployment !== undefined && buildId !== undefined) {
    const lastRuns = runs.filter(({ status }) => status.name !== 'CONTINUED_AS_NEW');
    const ran = await mapConcurrently(lastRuns, 1, (run) =>
      ranOnVersion(temporal, run, { deployment, buildId }),
    );
    if (!ran.includes(true)) return undefined;
  }
  return task.unreadable || task.owner
    ? task
    : { ...task, ...(await readThreadOfTask(source, cadre, task.id)) };
}

function hasNames(
  { task: name, called = [], agents = [] }: TaskLabels,
  { task, agent }: FixedSelection,
): boolean {
  return (
    (task === undefined || task === name || called.includes(task)) &&
    (agent === undefined || agents.includes(agent))
  );
}

/** A batch that is continued, retried or updated starts a new workflow, and keeps the work of the earlier ones. */
export async function listBatchRuns<Last extends Pick<ListedExecution, 'workflowId' | 'runId' | 'memo'>>(
  client: Client,
  last: Last,
): Promise<(Last | ListedExecution)[]> {
  const rowsOf = ({ memo }: Last | ListedExecution): unknown =>
    valueAt(memo, [BATCH_MEMO, 'updated', 'origin', 'artifact']) ??
    valueAt(memo, [BATCH_MEMO, 'ranges', 'artifact']);
  const query = `WorkflowId = ${JSON.stringify(last.workflowId)} AND WorkflowType = "${BATCH_WORKFLOW}"`;
  const runs: (Last | ListedExecution)[] = [last];
  for await (const run of listExecutions(client, { query }))
    if (run.runId !== last.runId && rowsOf(run) === rowsOf(last)) runs.push(run);
  return runs;
}
