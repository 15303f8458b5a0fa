/**
 * A hold is an open workflow with the id of the task, batch or thread that is being deleted. No worker runs it.
 * Temporal allows one open workflow per id, so no client of any version can start work on half-deleted data. An
 * interrupted deletion leaves its hold, and the next one takes it over.
 */
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { unlessNotFound } from './connection/grpc-status';
import type { ArtifactStore } from '../storage/artifact-store';
import { type Run, describeRun } from './workflow-runs';

const HOLD_WORKFLOW = 'cadreDeletion';
const HOLD_MEMO = 'deletion';

/** The names that a repeated deletion cannot find anywhere else. Holds of earlier releases have none. */
export interface HoldMemo {
  /** The record that lists a thread for its owner. It existed when the hold began, and is removed last. */
  readonly listing?: string | undefined;
  /** Ids of resumed children. Only the first history of a child, which is removed first, may name its parent. */
  readonly resumedChildren?: readonly string[];
}

export function holdsQueue(cadre: string): string {
  return `${cadre}.deletions`;
}

export function isHold(run: Run | undefined, cadre: string): boolean {
  return run?.type === HOLD_WORKFLOW && run.queue === holdsQueue(cadre);
}

/** Returns the hold, or undefined if another workflow with the id is open. */
export async function takeHold(
  client: Client,
  cadre: string,
  id: string,
  memo: HoldMemo,
): Promise<Run | undefined> {
  try {
    await client.workflow.start(HOLD_WORKFLOW, {
      workflowId: id,
      taskQueue: holdsQueue(cadre),
      workflowIdReusePolicy: 'ALLOW_DUPLICATE',
      workflowIdConflictPolicy: 'FAIL',
      memo: { [HOLD_MEMO]: memo },
    });
  } catch (error) {
    if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
  }
  const latest = await describeRun(client, id);
  return isHold(latest, cadre) && latest?.endedAt === undefined ? latest : undefined;
}

export async function readHoldMemo(client: Client, { id, runId }: Run): Promise<HoldMemo> {
  const found = await client.workflow.getHandle(id, runId).describe().catch(unlessNotFound);
  return found?.memo?.[HOLD_MEMO] ?? {};
}

/** Ends the hold of a thread whose deletion has removed all data. Its owner's list no longer leads to that hold. */
export async function endFinishedHold(
  client: Client,
  cadre: string,
  artifacts: ArtifactStore,
  id: string,
): Promise<void> {
  const hold = await describeRun(client, id);
  if (hold === undefined || !isHold(hold, cadre)) return;
  const { listing } = await readHoldMemo(client, hold);
  if (listing !== undefined && (await artifacts.recall(listing)) === undefined)
    await client.workflow.getHandle(id, hold.runId).terminate('The thread is deleted').catch(unlessNotFound);
}
