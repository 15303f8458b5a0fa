/** Finds out what an undo does to the knowledge that a task or row has saved. */
import { isReversible } from '../../../core/crdt/reversal';
import { isDiscarded } from '../../../core/delegation/call-tree';
import { failureInfo } from '../../../core/failure-info';
import { DAMAGED } from '../../../core/store-outage';
import type { Step } from '../../../core/task/plan';
import { userOfTarget } from '../../../core/task/saves';
import { type TaskState, actorOf, stepState } from '../../../core/task/state';
import { type StepChanges, isChangesReference } from '../../../core/task/step-changes';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { load } from '../../../storage/stored-values';
import { mapConcurrently } from '../../../util/map-concurrently';
import { Tally, type UndoEffects, type UndoItem } from '../core/preview';

const READS_AT_ONCE = 8;

export async function previewSaves(state: TaskState, artifacts: ArtifactStore): Promise<UndoEffects> {
  const targets = [...new Set(state.saves?.map(({ target }) => target))];
  const undoes = targets.map(
    (target): UndoItem =>
      userOfTarget(target) === undefined
        ? { name: target, count: 1, subject: 'knowledge' }
        : { name: 'memory', count: 1, subject: 'memory' },
  );
  const stays = await mapConcurrently(state.plan?.steps ?? [], READS_AT_ONCE, async (step) =>
    (await keepsChanges(state, step, artifacts).catch(unlessDamaged))
      ? [{ name: actorOf(state, step), count: 1, reason: 'knowledge' as const }]
      : [],
  );
  return {
    undoes: new Tally<UndoItem>().add(undoes).list(),
    stays: new Tally<UndoEffects['stays'][number]>().add(stays.flat()).list(),
  };
}

/** Returns true if the step has saved changes that no undo takes back. */
async function keepsChanges(state: TaskState, { id }: Step, artifacts: ArtifactStore): Promise<boolean> {
  const step = stepState(state, id);
  if (step.kind !== 'completed' || step.knowledge === undefined || isDiscarded(state, id)) return false;
  // Earlier releases left no receipts.
  if (state.saves === undefined && state.savesUndone !== 'all') return true;
  const changes = isChangesReference(step.knowledge)
    ? (await load<StepChanges>(artifacts, step.knowledge)).changes
    : await load(artifacts, step.knowledge);
  return !changes.every(isReversible);
}

/** Changes that cannot be read must not prevent the undo. The preview then promises nothing about them. */
function unlessDamaged(error: unknown): true {
  if (!DAMAGED.includes(failureInfo(error).type)) throw error;
  return true;
}
