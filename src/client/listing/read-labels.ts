/** Reads the labels of a task from its memo, or else from its history. */
import type { Client, WorkflowExecutionInfo } from '@temporalio/client';
import { type UsageByAgent, readUsageMemo } from '../../core/budget/cost';
import { addUsage } from '../../core/budget/usage';
import { isRecord, valueAt } from '../../core/values/json';
import {
  BATCH_MEMO,
  BATCH_WORKFLOW,
  BUILT_IN_WORKFLOWS,
  TASK_WORKFLOW,
  TENANT_MEMO,
  USAGE_MEMO,
} from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import {
  END_LABELS_MEMO,
  START_LABELS_MEMO,
  type TaskLabels,
  labelsOfStart,
  labelsOfState,
} from '../../core/task/labels';
import { TaskProjection } from '../../core/event-log/projection';
import { parseRowId } from '../../core/task/rows';
import { unlessNotFound } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';

type Run = Pick<WorkflowExecutionInfo, 'workflowId' | 'runId' | 'type' | 'memo'>;

/** Returns the usage in a memo. For a batch whose failed rows ran again, it includes the runs before the retry. */
export function readTotalUsage(memo: Run['memo']): UsageByAgent | undefined {
  const own = readUsageMemo(memo?.[USAGE_MEMO]);
  const before = readUsageMemo(valueAt(memo, [BATCH_MEMO, 'usageBefore']));
  if (!before?.size) return own;
  const total = new Map(before);
  for (const [agent, usage] of own ?? []) total.set(agent, addUsage(total.get(agent) ?? [], usage));
  return total;
}

/** Returns the labels that need no further call. They may be incomplete. */
export function labelsOfMemo({ type, memo = {} }: Run): TaskLabels {
  const usage = readTotalUsage(memo);
  const tenant = memo[TENANT_MEMO];
  return {
    ...(type === BATCH_WORKFLOW
      ? labelsOfStart([memo[BATCH_MEMO]], false)
      : labelsIn(memo[START_LABELS_MEMO])),
    ...(usage && { agents: [...usage.keys()] }),
    ...(usage && typeof tenant === 'string' && { tenant }),
    ...labelsIn(memo[END_LABELS_MEMO]),
  };
}

/** Returns all labels of a task, a saga or a user's workflow. */
export async function readLabels(
  client: Client,
  run: Run & Pick<WorkflowExecutionInfo, 'status'>,
): Promise<TaskLabels> {
  // A user's workflow may continue after the end of its saga. The memos of earlier releases lack stopped agents.
  const isComplete =
    BUILT_IN_WORKFLOWS.includes(run.type) &&
    run.status.name !== 'CANCELLED' &&
    labelsIn(run.memo?.[END_LABELS_MEMO]).agents;
  const labels = { ...labelsOfMemo(run), ...(isComplete ? {} : await readFromHistory(client, run)) };
  // In earlier releases, only the batch of a row has the name of the task.
  const row = labels.task === undefined ? parseRowId(run.workflowId) : undefined;
  const batch = row && (await client.workflow.getHandle(row.batch).describe().catch(unlessNotFound));
  return batch?.type === BATCH_WORKFLOW
    ? { ...labels, ...omitUndefined({ task: labelsOfMemo(batch).task }) }
    : labels;
}

function labelsIn(field: unknown): TaskLabels {
  return isRecord(field) ? field : {};
}

async function readFromHistory(client: Client, { workflowId, runId, type }: Run): Promise<TaskLabels> {
  const projection = new TaskProjection();
  // The last run of a task has its whole state. A user's workflow may have a new saga in each run.
  const runs = { lastRunId: runId, ...(BUILT_IN_WORKFLOWS.includes(type) && { firstRunId: runId }) };
  const earlierAgents: string[] = [];
  let task: string | undefined;
  let startedAt: number | undefined;
  for await (const fact of readFacts(client, workflowId, runs)) {
    if (fact.kind === 'workflowStarted') {
      earlierAgents.push(...(labelsOfState(projection.state).agents ?? []));
      if (fact.workflowType === TASK_WORKFLOW) task ??= labelsOfStart([fact.input], false).task;
      startedAt ??= fact.settings?.firstRun?.at;
    }
    for (const event of projection.next(fact))
      if (event.type === 'taskResumed' && event.origin.kind === 'continuedAsNew')
        startedAt ??= event.origin.startedAt;
  }
  const { agents = [], ...labels } = labelsOfState(projection.state);
  return {
    ...labels,
    ...omitUndefined({ task, startedAt }),
    agents: [...new Set([...earlierAgents, ...agents])],
  };
}
