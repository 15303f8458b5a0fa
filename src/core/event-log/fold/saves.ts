/** Changes of a task's state when it saves its knowledge, or takes saves back. */
import type { TaskEvent } from '../event';
import type { Save } from '../../crdt/saving/save-state';
import type { TaskState } from '../state';
import { type Changes, withPhaseOfQuestions } from './changes';
import { listTenantTargets } from '../../crdt/tenant-knowledge';

export const SAVE_CHANGES: Changes<'remembered' | 'rememberFailed' | 'saveResolved' | 'savesUndone'> = {
  remembered: (state, { agents, saves }) => ({
    ...withSaves(state, saves),
    ...(state.saving && { saving: { ...state.saving, done: [...agents, ...listTenantTargets(state)] } }),
    remembered: true,
  }),
  rememberFailed: failed,
  saveResolved: resolved,
  savesUndone: (state, { receipts, maps }) => withoutSaves(state, receipts, maps),
};

function failed(state: TaskState, event: TaskEvent & { type: 'rememberFailed' }): TaskState {
  const { failure, done, saves, waits, undoing } = event;
  if (undoing) return withPhaseOfQuestions({ ...state, parkedSave: { failure, undoing } });
  if (done === undefined) return state;
  const next = { ...withSaves(state, saves), saving: { ...state.saving, done } };
  return waits
    ? withPhaseOfQuestions({ ...next, parkedSave: { failure, undoing: false } })
    : { ...next, remembered: true };
}

function resolved(
  { parkedSave, ...state }: TaskState,
  { how }: TaskEvent & { type: 'saveResolved' },
): TaskState {
  const { saving = { done: [] } } = state;
  if (how === 'retry')
    return withPhaseOfQuestions({ ...state, saving: { ...saving, retries: (saving.retries ?? 0) + 1 } });
  return withPhaseOfQuestions(
    parkedSave?.undoing
      ? { ...state, savesUndone: 'skipped' }
      : { ...state, saving: { ...saving, isSkipped: true } },
  );
}

function withSaves(state: TaskState, added: readonly Save[] = []): TaskState {
  const { saves = [] } = state;
  const fresh = added.filter(({ receipt }) => saves.every((one) => one.receipt !== receipt));
  return fresh.length === 0 ? state : { ...state, saves: [...saves, ...fresh] };
}

function withoutSaves(state: TaskState, receipts: readonly string[], maps: readonly string[]): TaskState {
  const { saves: before = [], rowSaves: ofMaps = {}, ...rest } = state;
  const saves = before.filter(({ receipt }) => !receipts.includes(receipt));
  const rowSaves = Object.entries(ofMaps).filter(([step]) => !maps.includes(step));
  return {
    ...rest,
    ...(saves.length > 0 && { saves }),
    ...(rowSaves.length > 0 && { rowSaves: Object.fromEntries(rowSaves) }),
    ...(maps.length > 0 && { undoneMaps: [...(state.undoneMaps ?? []), ...maps] }),
    savesUndone: state.savesUndone ?? 'all',
  };
}
