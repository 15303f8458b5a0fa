/** Reads the changes to knowledge and to the memory of users that a completed task has saved. */
import { isRemoval } from '../../../../core/crdt/collection';
import { isReversible } from '../../../../core/crdt/reversal';
import { isDiscarded } from '../../../../core/delegation/call-tree';
import { FACTS, UNTRUSTED_FACTS } from '../../../../core/crdt/facts';
import { parseJson } from '../../../../core/values/json';
import { type TaskState, stepState } from '../../../../core/event-log/state';
import { type Change, type StepChanges, isChangesReference } from '../../../../core/task/step-changes';
import type { ArtifactStore } from '../../../../storage/artifact-store';
import { load } from '../../../../storage/stored-values';
import type { Fate } from '../../core/effect-rows';

export interface KnowledgeEffect {
  readonly tool: string;
  readonly input: unknown;
  readonly fate: Fate | 'gone';
}

/** The fields of an operation that its author has chosen. */
const SHOWN_FIELDS = ['name', 'add', 'remove', 'set', 'value', 'assign', 'append', 'by'];

/** Throws ArtifactMissing. */
export async function readKnowledgeEffects(
  state: TaskState,
  step: string,
  artifacts: ArtifactStore,
): Promise<KnowledgeEffect[]> {
  const now = stepState(state, step);
  if (state.phase.kind !== 'completed' && !state.takenBack) return [];
  if (now.kind !== 'completed' || now.knowledge === undefined || isDiscarded(state, step)) return [];
  const changes: readonly Change[] = isChangesReference(now.knowledge)
    ? (await load<StepChanges>(artifacts, now.knowledge)).changes
    : await load(artifacts, now.knowledge);
  return changes
    .filter(({ call }) => call === undefined || !isDiscarded(state, call))
    .filter((change) => !isRemoval(change) || change.dots.length > 0)
    .map((change) => ({ ...describeChange(change), fate: fateOf(state, change) }));
}

function describeChange(change: Change): Pick<KnowledgeEffect, 'tool' | 'input'> {
  if (change.user !== undefined && [FACTS, UNTRUSTED_FACTS].includes(change.name)) {
    if (isRemoval(change))
      return { tool: 'forget', input: { fact: parseJson(change.remove, change.remove) } };
    if ('add' in change) return { tool: 'remember', input: { fact: change.add } };
  }
  const values = new Map<string, unknown>(Object.entries(change));
  const shown = SHOWN_FIELDS.filter((field) => values.has(field));
  return { tool: 'knowledge', input: Object.fromEntries(shown.map((field) => [field, values.get(field)])) };
}

function fateOf({ saves, takenBack, savesUndone }: TaskState, change: Change): KnowledgeEffect['fate'] {
  if (!isReversible(change)) return 'irreversible';
  if (takenBack && savesUndone) return savesUndone === 'all' ? 'gone' : 'skipped';
  // Earlier releases left no receipts.
  return saves === undefined ? 'noCompensate' : 'restored';
}
