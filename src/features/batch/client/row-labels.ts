import type { WorkflowExecutionInfo } from '@temporalio/client';
import type { TaskSource } from '../../../client/task/task-source';
import { BATCH_MEMO } from '../../../core/naming/names';
import { type TaskLabels, labelsOfState } from '../../../core/task/labels';
import { type BatchInput, batchRoot } from '../core/batch';
import { RowState } from '../core/row-state';
import { BatchReader } from './batch-reader';

/** Returns the agents and tasks that the rows of a batch have run. Holds one range in memory at a time. */
export async function readRowLabels(
  { temporal, artifacts }: TaskSource,
  { workflowId, memo }: Pick<WorkflowExecutionInfo, 'workflowId' | 'memo'>,
): Promise<TaskLabels> {
  const batch = memo?.[BATCH_MEMO] as BatchInput;
  const reader = new BatchReader(temporal, artifacts, batchRoot(workflowId, batch), batch);
  const [agents, called] = [new Set<string>(), new Set<string>()];
  for (let range = 0; range < batch.rangeCount; range += 1) {
    for (const entries of (await reader.history(range)).entries.values()) {
      const labels = labelsOfState(new RowState(entries).state);
      for (const agent of labels.agents ?? []) agents.add(agent);
      for (const task of labels.called ?? []) called.add(task);
    }
  }
  return { agents: [...agents], called: [...called] };
}
