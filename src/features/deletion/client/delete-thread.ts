/**
 * Deletes a thread in any state.
 *
 * 1. The first survey changes nothing, so a refusal leaves the thread as it was.
 * 2. The hold comes before any cancellation. Under it, no turn starts and no notice is queued.
 * 3. Data is removed only after a survey under the hold has found nothing unfinished. The hold stays after an error.
 */
import type { BatchClient } from '../../batch/client/batch-index';
import { findNewWork, holdTarget, markTarget } from './hold-target';
import { reasonOfRefusal, unfinished } from './refusal';
import { Removal, type Stores, describeDeletion } from './remove';
import type { Deletion, StoppedTask } from './report';
import { STOP_TIME_LIMIT, dismissWaiting, listStopped, stopRuns, withdrawTurns } from './stop-thread';
import { type Inventory, Surveyor, type Target } from './survey';

/** Time in ms that a round counts at least, so that the number of surveys is limited. */
const ROUND_MINIMUM = 1000;

/**
 * Returns undefined if the thread has no data. `onStopped` runs before the removal, when no turn can run any more.
 * Throws DeletionRefused and DeletionUnfinished.
 */
export async function deleteThread(
  client: BatchClient,
  target: Required<Target>,
  stores: Stores,
  onStopped?: () => Promise<void>,
): Promise<Deletion | undefined> {
  const stopped = new Map<string, StoppedTask>();
  const withdrawn = new Set<string>();
  let inventory = await surveyThread(client, target);
  let patience = STOP_TIME_LIMIT;
  while (inventory !== undefined) {
    const hold = await holdTarget(client, inventory);
    if (hold !== undefined) await markTarget(client, inventory);
    const queued = inventory.queued.filter((turn) => !withdrawn.has(turn));
    const isAtRest = queued.length + inventory.unfinished.length === 0;
    const isComplete = hold !== undefined && hold.runId === inventory.families[0]?.latest?.runId;
    if (isComplete && isAtRest && (await findNewWork(client, inventory)) === undefined) {
      await onStopped?.();
      return withStopped(await new Removal(client, inventory, stores).run(hold), [...stopped.values()]);
    }
    if (patience <= 0) throw unfinished(target.id, 'its turns keep starting new work');
    const began = performance.now();
    await withdrawTurns(client, queued);
    for (const turn of queued) withdrawn.add(turn);
    for (const task of await dismissWaiting(client, target.id, inventory))
      if (!stopped.has(task.id)) stopped.set(task.id, task);
    const left = await stopRuns(client, inventory.unfinished, patience);
    if (left.length > 0) throw unfinished(target.id, left.join('. '));
    patience -= Math.max(performance.now() - began, ROUND_MINIMUM);
    inventory = await surveyThread(client, target).catch((error: unknown) => {
      const reason = reasonOfRefusal(error);
      throw reason === undefined ? error : unfinished(target.id, reason);
    });
  }
  return undefined;
}

/** Like {@link deleteThread}, but changes nothing. */
export async function previewThreadDeletion(
  client: BatchClient,
  target: Required<Target>,
  stores: Stores,
): Promise<Deletion | undefined> {
  const inventory = await surveyThread(client, target);
  return (
    inventory &&
    withStopped(describeDeletion(client, inventory, stores), await listStopped(client, inventory))
  );
}

function surveyThread(client: BatchClient, target: Target): Promise<Inventory | undefined> {
  return new Surveyor(client, false).survey(target);
}

function withStopped(deletion: Deletion, stopped: readonly StoppedTask[]): Deletion {
  return stopped.length === 0 ? deletion : { ...deletion, stopped };
}
