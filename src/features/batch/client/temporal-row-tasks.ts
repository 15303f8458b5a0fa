import {
  type Client,
  WorkflowExecutionAlreadyStartedError,
  type WorkflowExecutionDescription,
} from '@temporalio/client';
import { resumedEvent } from '../core/row-snapshots';
import type { RowTaskStatus, RowTasks } from '../core/row-tasks';
import { failureInfo } from '../../../core/errors/failure-info';
import {
  BATCH_STOPPED_SIGNAL,
  HAND_OVER_MEMO,
  NEEDS_ATTENTION,
  NEEDS_SLOT_MEMO,
  SLOT_GRANTED_SIGNAL,
  TASK_WORKFLOW,
  taskQueue,
  WAITS_MEMO,
} from '../../../core/naming/names';
import { oneLine } from '../../../core/text/one-line';
import type { Resume } from '../../../core/task/resume-input';
import type { TaskState } from '../../../core/event-log/state';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { executionStatus } from '../../../client/listing/execution-status';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { resumeExecution } from '../../../client/task/resume';
import { knownUsage } from '../../../client/task/task-cost';
import { fairnessOf } from '../../../core/task/task-scope';
import { startTaskWorkflow } from '../../../client/task/start-workflow';
import { lastState } from '../../../client/task/last-state';

const MEMO_GOAL_MAXIMUM_LENGTH = 200;

/** The tasks of rows, as workflows. */
export class TemporalRowTasks implements RowTasks {
  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    private readonly artifacts: ArtifactStore,
  ) {}

  async start(id: string, state: TaskState, handOver: string, deadline: number): Promise<void> {
    const resume: Resume<TaskState> = { snapshot: state, origin: resumedEvent(state).origin, overrides: {} };
    const goal = oneLine(state.goal, MEMO_GOAL_MAXIMUM_LENGTH);
    try {
      await this.client.withDeadline(deadline, () =>
        startTaskWorkflow(this.client, TASK_WORKFLOW, {
          workflowId: id,
          // A row that returned to its batch, or failed, can get another task.
          workflowIdReusePolicy: 'ALLOW_DUPLICATE',
          taskQueue: taskQueue(this.cadre),
          args: [resume],
          memo: { goal, [HAND_OVER_MEMO]: handOver },
          staticSummary: goal,
          ...fairnessOf(state),
        }),
      );
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
    }
  }

  async status(id: string): Promise<RowTaskStatus | undefined> {
    const first = await this.client.workflow.getHandle(id).describe().catch(unlessNotFound);
    if (first === undefined) return undefined;
    const last = executionStatus(first) === 'terminated' ? await this.resumed(first) : first;
    const handOver = first.memo?.[HAND_OVER_MEMO] as string | undefined;
    return { id: last.workflowId, handOver, kind: kindOf(last) };
  }

  async state(id: string): Promise<TaskState> {
    return (await knownUsage({ state: await lastState(this.client, id) }, this.artifacts)).state;
  }

  async grantSlot(id: string): Promise<void> {
    await this.client.workflow.getHandle(id).signal(SLOT_GRANTED_SIGNAL).catch(unlessNotFound);
  }

  async stop(id: string): Promise<void> {
    await this.client.workflow.getHandle(id).signal(BATCH_STOPPED_SIGNAL).catch(unlessNotFound);
  }

  /** Returns the task that undoes or completes a terminated one, or the terminated task if it needs none. */
  private async resumed(terminated: WorkflowExecutionDescription): Promise<WorkflowExecutionDescription> {
    try {
      const { id } = await resumeExecution(this.client, this.cadre, terminated.workflowId);
      return await this.client.workflow.getHandle(id).describe();
    } catch (error) {
      if (failureInfo(error).type === 'NothingToResume') return terminated;
      throw error;
    }
  }
}

function kindOf(task: WorkflowExecutionDescription): RowTaskStatus['kind'] {
  const { memo, raw } = task;
  if (task.status.name !== 'RUNNING' && task.status.name !== 'CONTINUED_AS_NEW') return 'ended';
  if (raw.pendingWorkflowTask) return 'runs';
  if (memo?.[NEEDS_SLOT_MEMO]) return 'waitsForSlot';
  return (memo?.[NEEDS_ATTENTION] || memo?.[WAITS_MEMO]) && !raw.pendingActivities?.length
    ? 'waitsForPerson'
    : 'runs';
}
