/** Finds the task, thread or batch for which the current activity stores data. */
import { findActivityInfo } from '../util/sdk-internals/sdk-activity';
import { SERVICE_WORKFLOWS, THREAD_WORKFLOW, originalId } from '../core/naming/names';
import { threadWorkflowId } from '../core/thread/turn';
import { isTurn } from '../core/thread/turn-of-task';
import type { ArtifactStore } from '../storage/artifact-store';
import type { CopyOwner } from '../storage/copies/copies';
import { TurnRecords } from '../storage/thread/thread-store';

/** Returns undefined outside an activity, and in workflows such as hooks, which only read the data of a task. */
export async function findRunningOwner(
  artifacts: ArtifactStore,
  cadre: string,
): Promise<CopyOwner | undefined> {
  const { namespace, workflowExecution, workflowType = '' } = findActivityInfo() ?? {};
  if (namespace === undefined || workflowExecution === undefined) return undefined;
  if (workflowType !== THREAD_WORKFLOW && SERVICE_WORKFLOWS.includes(workflowType)) return undefined;
  const id = originalId(workflowExecution.workflowId);
  const start = isTurn(id) ? await new TurnRecords(artifacts, id).start.read() : undefined;
  return { namespace, cadre, id: start?.kind === 'started' ? threadWorkflowId(cadre, start.key) : id };
}
