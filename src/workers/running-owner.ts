/** Finds the task, thread or batch for which the current activity stores data. */
import { asyncLocalStorage } from '@temporalio/activity';
import { originalId } from '../core/names';
import { threadWorkflowId } from '../core/thread/turn';
import { isTurn } from '../core/thread/turn-of-task';
import type { ArtifactStore } from '../storage/artifact-store';
import type { CopyOwner } from '../storage/copies/copies';
import { TurnRecords } from '../storage/thread/thread-store';

/** Returns undefined outside an activity. */
export async function findRunningOwner(
  artifacts: ArtifactStore,
  cadre: string,
): Promise<CopyOwner | undefined> {
  const { namespace, workflowExecution } = asyncLocalStorage.getStore()?.info ?? {};
  if (namespace === undefined || workflowExecution === undefined) return undefined;
  const id = originalId(workflowExecution.workflowId);
  const start = isTurn(id) ? await new TurnRecords(artifacts, id).start.read() : undefined;
  return { namespace, cadre, id: start?.kind === 'started' ? threadWorkflowId(cadre, start.key) : id };
}
