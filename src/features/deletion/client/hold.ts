/**
 * A hold is an open workflow with the id of the task, batch or thread that is being deleted. No worker runs it.
 * Temporal allows one open workflow per id, so no client of any version can start work on half-deleted data. An
 * interrupted deletion leaves its hold, and the next one takes it over.
 */
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { type Run, describeRun } from './catalog';

const HOLD_WORKFLOW = 'cadreDeletion';

export function holdsQueue(cadre: string): string {
  return `${cadre}.deletions`;
}

export function isHold(run: Run | undefined, cadre: string): boolean {
  return run?.type === HOLD_WORKFLOW && run.queue === holdsQueue(cadre);
}

/** Returns the hold, or undefined if another workflow with the id is open. */
export async function takeHold(client: Client, cadre: string, id: string): Promise<Run | undefined> {
  try {
    await client.workflow.start(HOLD_WORKFLOW, {
      workflowId: id,
      taskQueue: holdsQueue(cadre),
      workflowIdReusePolicy: 'ALLOW_DUPLICATE',
      workflowIdConflictPolicy: 'FAIL',
    });
  } catch (error) {
    if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
  }
  const latest = await describeRun(client, id);
  return isHold(latest, cadre) && latest?.endedAt === undefined ? latest : undefined;
}
