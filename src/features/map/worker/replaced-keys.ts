/**
 * Finds the keys of the knowledge that rows have changed after their task. Rows save before the task, so the task must
 * leave out its earlier changes of these keys.
 */
import { LearnedSteps, READS_AT_ONCE } from '../../../activities/crdt/learned-steps';
import { unlessOutage } from '../../../activities/crdt/save';
import { SeenChanges } from '../../../activities/crdt/seen-changes';
import { loadTaskKnowledge } from '../../../activities/crdt/task-knowledge';
import { isLastWrite, termOfOperation } from '../../../core/crdt/last-writes';
import { addressOf } from '../../../core/crdt/reversal';
import { rememberRequest } from '../../../core/crdt/saving/memory';
import type { RowCounts } from '../../../core/delegation/map';
import type { Mapped } from '../../../core/delegation/types';
import type { TaskState } from '../../../core/event-log/state';
import type { ReplacedKeys } from '../../../core/task/causes';
import type { Change } from '../../../core/task/step-changes';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { toRecord } from '../../../storage/records/record-list';
import { mapConcurrently } from '../../../util/map-concurrently';

export interface EndedRowState {
  readonly state: TaskState;
  readonly isCompleted: boolean;
}

type Key = ReplacedKeys['keys'][number];

/** Returns the field for the counts of a map. `rows` is read only if the task has changed a key. */
export async function reportReplacedKeys(
  artifacts: ArtifactStore,
  owner: Pick<ArtifactStore, 'put'>,
  mapped: Mapped | undefined,
  rows: AsyncIterable<readonly EndedRowState[]> | Iterable<readonly EndedRowState[]>,
): Promise<Pick<RowCounts, 'replaced'>> {
  if (mapped?.view === undefined) return {};
  const steps = new LearnedSteps(artifacts, mapped.by);
  const view = await steps.load(mapped.view);
  const seen = await SeenChanges.load(steps.ofTask(view.root), view);
  const terms = findHighestTerms(seen.changes);
  if (terms.size === 0) return {};

  const keys = new Map<string, Key>();
  for await (const part of rows) {
    const changes = await mapConcurrently(part, READS_AT_ONCE, (row) => loadSavedChanges(artifacts, row));
    for (const change of changes.flat()) {
      const key = keyOf(change);
      const term = terms.get(JSON.stringify(key));
      if (key === undefined || term === undefined) continue;
      const losesByTerm = isLastWrite(change) && termOfOperation(change) < term;
      if (!losesByTerm) keys.set(JSON.stringify(key), key);
    }
  }
  if (keys.size === 0) return {};

  const follows = view.causes?.replaced ?? [];
  const replaced: ReplacedKeys = { ...seen.viewpoint, id: view.step, keys: [...keys.values()], follows };
  const reference = await owner.put(toRecord(replaced));
  return { replaced: { ...reference, follows: follows.map(({ artifact }) => artifact) } };
}

function keyOf(change: Change): Key | undefined {
  const address = addressOf(change);
  return address === undefined ? undefined : { ...omitUndefined({ user: change.user }), address };
}

function findHighestTerms(changes: readonly Change[]): Map<string, number> {
  const terms = new Map<string, number>();
  for (const change of changes) {
    const key = keyOf(change);
    if (key === undefined) continue;
    const name = JSON.stringify(key);
    terms.set(name, Math.max(terms.get(name) ?? 0, termOfOperation(change)));
  }
  return terms;
}

/** Returns the changes of the steps that the row's save has included. */
async function loadSavedChanges(
  artifacts: ArtifactStore,
  { state, isCompleted }: EndedRowState,
): Promise<readonly Change[]> {
  const { remembered, ...beforeSave } = state;
  const request = remembered && rememberRequest(beforeSave);
  if (request === undefined) return [];
  const completion = isCompleted && { completion: { startedAt: Infinity } };
  // A person has skipped the save of a step that cannot be read.
  const { changes } = await loadTaskKnowledge({ ...request, ...completion }, artifacts, unlessOutage);
  return changes;
}
