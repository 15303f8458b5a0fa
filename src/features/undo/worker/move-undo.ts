/** Moves a waiting undo to the current worker version, if it can continue there. Its messages have no content of a task. */
import type { WorkflowExecutionDescription } from '@temporalio/client';
import { checkUndoRequest } from '../../../activities/agent-activity';
import { pinWorkflow, pinnedVersionOf } from '../../../client/deployment/pinned-version';
import { currentVersion } from '../../../client/deployment/queue';
import { lastState } from '../../../client/task/last-state';
import { displayAgent } from '../../../core/naming/display-names';
import { compensateRequest, makeEnvelope, stepToUndo, undoRequest } from '../../../core/engine/requests';
import { failureInfo } from '../../../core/errors/failure-info';
import { SAGA_WORKFLOW, TASK_WORKFLOW } from '../../../core/naming/names';
import type { TaskState } from '../../../core/event-log/state';
import { UNDO_REQUESTED } from '../../../core/saga/take-back';
import { listMissing, listOpenEntries } from '../client/selection/missing-compensations';
import type { UndoWorker } from './undo-worker';

/** Returns the reason why the workflow stays on another version. Returns undefined if it is on the current one now. */
export async function moveUndo(
  worker: UndoWorker,
  found: WorkflowExecutionDescription,
): Promise<string | undefined> {
  const { temporal, deployment } = worker;
  const pinned = pinnedVersionOf(found);
  if (pinned === undefined) return undefined;
  const current = await currentVersion(temporal, found.taskQueue);
  if (current?.deploymentName === pinned.deployment && current.buildId === pinned.buildId) return undefined;
  const stays = (reason: string): string => `It stays on the version ${pinned.buildId}, because ${reason}`;
  if (deployment === undefined) return stays('the current workers have no version');
  const { name, buildId } = deployment;
  if (current?.deploymentName !== name || current.buildId !== buildId)
    return stays('the current version has just changed. Repeat the command');
  if (found.type === TASK_WORKFLOW || found.type === SAGA_WORKFLOW) {
    const state = await lastState(temporal, found.workflowId);
    const [missing] = listMissing(state, worker.activities);
    if (missing !== undefined) return stays(`${buildId} has no compensation for ${missing}`);
    const refusing = await findRefusingAgent(worker, state);
    if (refusing !== undefined) return stays(`the schema of ${refusing} in ${buildId} refuses its input`);
  }
  if (!(await worker.replays(found))) return stays(`its history does not replay on ${buildId}`);
  await pinWorkflow(temporal, found, { deployment: name, buildId });
  return undefined;
}

async function findRefusingAgent(
  { agents, artifacts }: UndoWorker,
  state: TaskState,
): Promise<string | undefined> {
  for (const entry of listOpenEntries(state)) {
    const step = stepToUndo(state, entry, UNDO_REQUESTED);
    const { compensate } = step.planned;
    const agent = agents.get(compensate ? compensate.agent : entry.agent);
    if (agent === undefined) continue;
    const request = compensate ? undoRequest(state, step, compensate.input) : compensateRequest(state, step);
    try {
      await checkUndoRequest(agent, makeEnvelope(state, entry.step, 'undo', entry.agent), request, artifacts);
    } catch (error) {
      if (failureInfo(error).type === 'AgentInputInvalid') return displayAgent(agent.name);
      throw error;
    }
  }
  return undefined;
}
