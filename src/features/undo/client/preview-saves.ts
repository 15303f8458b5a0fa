/** Finds out what an undo does to the knowledge that a task or row has saved. */
import type { Operation } from '../../../core/crdt/replica';
import { isReversible } from '../../../core/crdt/reversal';
import { isDiscarded } from '../../../core/delegation/call-tree';
import type { Stored } from '../../../core/values/stored';
import type { Step } from '../../../core/task/plan';
import { userOfTarget } from '../../../core/crdt/saving/saves';
import { type TaskState, actorOf, stepState } from '../../../core/event-log/state';
import { type Change, type StepChanges, isChangesReference } from '../../../core/task/step-changes';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { load } from '../../../storage/stored-values';
import { unlessDamaged } from '../../../storage/records/unless-damaged';
import { mapConcurrently } from '../../../util/map-concurrently';
import { Tally, type UndoEffects, type UndoItem } from '../core/preview';

export type StoredChanges = Stored<readonly Operation[]>;

const READS_AT_ONCE = 8;

export async function previewSaves(state: TaskState, artifacts: ArtifactStore): Promise<UndoEffects> {
  const targets = [...new Set(state.saves?.map(({ target }) => target))];
  const undoes = targets.map(
    (target): UndoItem =>
      userOfTarget(target) === undefined
        ? { name: target, count: 1, subject: 'knowledge' }
        : { name: 'memory', count: 1, subject: 'memory' },
  );
  // Earlier releases left no receipts.
  const hasReceipts = state.saves !== undefined || state.savesUndone === 'all';
  const stays = await mapConcurrently(listSavedChanges(state), READS_AT_ONCE, async ({ step, changes }) =>
    // Changes that cannot be read must not prevent the undo. The preview then promises nothing about them.
    hasReceipts && (await loadChanges(artifacts, changes).catch(unlessDamaged))?.every(isReversible)
      ? []
      : [{ name: actorOf(state, step), count: 1, reason: 'knowledge' as const }],
  );
  return {
    undoes: new Tally<UndoItem>().add(undoes).list(),
    stays: new Tally<UndoEffects['stays'][number]>().add(stays.flat()).list(),
  };
}

/** Lists the steps whose changes of knowledge the task saves. */
export function listSavedChanges(state: TaskState): { step: Step; changes: StoredChanges }[] {
  return (state.plan?.steps ?? []).flatMap((step) => {
    const now = stepState(state, step.id);
    return now.kind !== 'completed' || now.knowledge === undefined || isDiscarded(state, step.id)
      ? []
      : [{ step, changes: now.knowledge }];
  });
}

export async function loadChanges(
  artifacts: ArtifactStore,
  stored: StoredChanges,
): Promise<readonly Change[]> {
  return isChangesReference(stored)
    ? (await load<StepChanges>(artifacts, stored)).changes
    : load(artifacts, stored);
}
