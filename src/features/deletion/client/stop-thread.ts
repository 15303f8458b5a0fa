/** Ends the unfinished turns, jobs and forks of a thread that is being deleted, and waits for their compensations. */
import { setTimeout as delay } from 'node:timers/promises';
import type { WorkflowExecutionDescription } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { WORKER_TIME_LIMIT, hasNoWorker } from '../../../client/deployment/no-worker';
import { lastState } from '../../../client/task/last-state';
import { resumeExecution } from '../../../client/task/resume';
import { undoStatusOf } from '../../../client/task/undo-status';
import { describeRun } from '../../../client/workflow-runs';
import { HOOK_WORKFLOW, TURN_HOOK_MEMO } from '../../../core/hooks/hook-names';
import { NEEDS_ATTENTION, THREAD_WORKFLOW, originalId } from '../../../core/naming/names';
import { openQuestions, isAboutUndo } from '../../../core/task/details';
import { isOpen, isUnwinding, pivotPassed } from '../../../core/event-log/state';
import { isDismissed, waitsOnlyForUser } from '../../../core/thread/dismissal';
import { isTurn } from '../../../core/thread/turn-of-task';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import { dismissTurn } from '../../thread/client/dismiss-turn';
import { PROMPT_START } from '../../thread/client/start-turn';
import { isRunning } from '../../thread/client/thread-client';
import { readHold } from '../../thread/client/thread-hold';
import { previewState } from '../../undo/client/task-undo';
import { baseId } from './catalog';
import type { UnfinishedRun } from './read-family';
import { unfinished } from './refusal';
import type { StoppedTask } from './report';
import type { Inventory } from './survey';
import { isOfThread } from './task-kinds';

/** Time in ms that one deletion waits for cancellations and compensations. */
export const STOP_TIME_LIMIT = 2 * 60_000;
const POLL_INTERVAL = 250;
const AT_ONCE = 16;
/** Number of events in the history of a workflow that no worker has taken. */
const UNTAKEN_LENGTH = 2;
/** Temporal's states of an activity that no worker runs: scheduled and paused. */
const WAITING_ACTIVITY: readonly number[] = [1, 4];

/** Returns the turns, jobs and forks that a deletion would stop, with the effects that this takes back. */
export function listStopped(client: BatchClient, inventory: Inventory): Promise<StoppedTask[]> {
  return mapConcurrently(listTasks(inventory), AT_ONCE, async (run) =>
    isTurn(run.id) && waitsOnlyForUser(run.state) ? describeDismissed(run) : describeCancelled(client, run),
  );
}

/**
 * Dismisses the turn that waits only for its user. Returns it, and the tasks that {@link stopRuns} must cancel.
 * Throws DeletionUnfinished without a worker, because a cancellation would undo that turn when a worker starts.
 */
export function dismissWaiting(
  client: BatchClient,
  thread: string,
  inventory: Inventory,
): Promise<StoppedTask[]> {
  return mapConcurrently(listTasks(inventory), AT_ONCE, async (run): Promise<StoppedTask> => {
    const outcome = await dismissTurn(client.temporal, run.id);
    if (outcome === 'noWorker') throw unfinished(thread, explain(run.id, 'needsWorker'));
    if (outcome === 'dismissed' || (await wasDismissed(client, run))) return describeDismissed(run);
    const cancelled = await describeCancelled(client, run);
    return outcome === 'workerTooOld' ? { ...cancelled, dismissal: outcome } : cancelled;
  });
}

/** Returns true if another caller, or an earlier try of this deletion, has dismissed the turn. */
async function wasDismissed({ temporal }: BatchClient, { id, endedAt }: UnfinishedRun): Promise<boolean> {
  if (!isTurn(id) || endedAt !== undefined) return false;
  const state = await lastState(temporal, id).catch(unlessNotFound);
  return state !== undefined && isDismissed(state);
}

function listTasks(inventory: Inventory): UnfinishedRun[] {
  return inventory.unfinished.filter((run) => isOwnTask(run) && (isOpen(run.state.phase) || run.endedAt));
}

function describeDismissed({ id }: UnfinishedRun): StoppedTask {
  return { id, undoes: [], dismissal: 'dismissed' };
}

async function describeCancelled(
  { artifacts }: BatchClient,
  { id, state }: UnfinishedRun,
): Promise<StoppedTask> {
  const undoes = pivotPassed(state) ? [] : (await previewState(state, artifacts)).undoes;
  return { id: originalId(id), undoes };
}

/** Prevents the start of those `turns` that have not begun. They are in the order of the queue. */
export async function withdrawTurns(
  { temporal, artifacts }: BatchClient,
  turns: readonly string[],
): Promise<void> {
  let mayStillStart = false;
  for (const turn of turns.toReversed()) {
    if ((await new TurnRecords(artifacts, turn).withdraw()).kind === 'started') continue;
    mayStillStart ||= (await describeRun(temporal, turn)) === undefined;
  }
  // A start may be on its way. The next survey finds it, or it is so slow that it checks for a deletion itself.
  if (mayStillStart) await delay(3 * PROMPT_START);
}

/** Returns a sentence for each run that has not ended after `timeLimit` ms, or that needs a person or a worker. */
export async function stopRuns(
  client: BatchClient,
  runs: readonly UnfinishedRun[],
  timeLimit: number,
): Promise<string[]> {
  const began = performance.now();
  let open = await mapConcurrently(runs, AT_ONCE, (run) => requestEnd(client, run));
  for (;;) {
    const waited = performance.now() - began;
    const states = await mapConcurrently(open, AT_ONCE, (id) => checkEnd(client, id, waited));
    const left = open.flatMap((id, index) => (states[index] === 'ended' ? [] : { id, state: states[index] }));
    // A map or a hook may wait only for a blocked task.
    const isBlocked =
      left.some(({ state }) => state !== 'running') &&
      left.every(({ id, state }) => state !== 'running' || !isOwnTask({ id }));
    if (left.length === 0 || isBlocked || waited >= timeLimit)
      return left.map(({ id, state }) => explain(id, state));
    open = left.map(({ id }) => id);
    await delay(POLL_INTERVAL);
  }
}

/** Maps, rows and hooks end with or after these tasks. */
function isOwnTask({ id }: { readonly id: string }): boolean {
  return isOfThread(baseId(id));
}

/** Returns the id of the workflow to wait for. */
async function requestEnd(client: BatchClient, run: UnfinishedRun): Promise<string> {
  const { temporal, cadre, artifacts } = client;
  const { id, type, endedAt } = run;
  if (endedAt !== undefined) return (await resumeExecution(temporal, cadre, id)).id;
  if (!isOwnTask(run) && type !== THREAD_WORKFLOW) return id;
  const isWithdrawn = isTurn(id) && (await new TurnRecords(artifacts, id).start.read())?.kind === 'withdrawn';
  const handle = temporal.workflow.getHandle(id);
  const found = await handle.describe().catch(unlessNotFound);
  if (found === undefined || !isRunning(found) || undoStatusOf(found)) return id;
  if (await wasDismissed(client, run)) return id;
  const isUntaken = found.historyLength <= UNTAKEN_LENGTH && !found.raw.pendingWorkflowTask?.startedTime;
  await (isWithdrawn && isUntaken ? handle.terminate('The thread is deleted') : handle.cancel()).catch(
    unlessNotFound,
  );
  return id;
}

type Progress = 'ended' | 'running' | 'needsPerson' | 'needsWorker';

async function checkEnd(client: BatchClient, id: string, waited: number): Promise<Progress> {
  const { temporal } = client;
  const handle = temporal.workflow.getHandle(id);
  const found = await handle.describe().catch(unlessNotFound);
  if (found === undefined || !isRunning(found)) return 'ended';
  const key = found.type === HOOK_WORKFLOW ? found.memo?.[TURN_HOOK_MEMO] : undefined;
  if (typeof key === 'string') return stopTurnHook(client, id, key);
  if (found.type === HOOK_WORKFLOW && isWaitingForRetry(found)) {
    await handle.terminate('The thread is deleted').catch(unlessNotFound);
    return 'ended';
  }
  if (found.raw.pendingWorkflowTask) {
    const isAlone =
      waited >= WORKER_TIME_LIMIT && (await hasNoWorker(temporal, { id, queue: found.taskQueue }));
    return isAlone ? 'needsWorker' : 'running';
  }
  if (!found.memo?.[NEEDS_ATTENTION]) return 'running';
  // The question may be one that the cancellation is about to withdraw.
  const state = await lastState(temporal, id);
  const questions = openQuestions(state);
  const isFinal = isUnwinding(state) || pivotPassed(state);
  return questions.some((question) => isFinal || isAboutUndo(question)) ? 'needsPerson' : 'running';
}

/**
 * Cancels a call of `onTurnEnd`, unless an attempt is running. An attempt that starts under the hold does not call the
 * hook, so the hold is read first. Without it, the call is left to the next round of the deletion.
 */
async function stopTurnHook(client: BatchClient, id: string, key: string): Promise<Progress> {
  if (!(await readHold(client, key)).isHeld) return 'ended';
  const handle = client.temporal.workflow.getHandle(id);
  const found = await handle.describe().catch(unlessNotFound);
  if (found?.raw.pendingActivities?.some(({ state }) => !WAITING_ACTIVITY.includes(state ?? 0)))
    return 'running';
  await handle.terminate('The thread is deleted').catch(unlessNotFound);
  return 'ended';
}

/** A hook that has failed would be retried for about an hour. */
function isWaitingForRetry({ raw }: WorkflowExecutionDescription): boolean {
  return (raw.pendingActivities ?? []).some(({ attempt, lastFailure, nextAttemptScheduleTime }) =>
    Boolean((attempt ?? 0) > 1 && lastFailure && nextAttemptScheduleTime),
  );
}

function explain(id: string, progress: Progress | undefined): string {
  if (progress === 'needsPerson')
    return `${id} waits for a person. Run \`cadre show ${id}\` to see the choices`;
  if (progress === 'needsWorker') return `${id} needs a worker to end, and none runs`;
  return `${id} is still ending. Run \`cadre show ${id}\` to see why`;
}
