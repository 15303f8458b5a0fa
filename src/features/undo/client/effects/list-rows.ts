/** Makes the rows of a new preview, and reads those of a stored one again. */
import { failureInfo } from '../../../../core/errors/failure-info';
import { mapConcurrently } from '../../../../util/map-concurrently';
import { type EffectRow, type Fate, effectId, isUndone, outcomeOf } from '../../core/effect-rows';
import type { SelectionUndoPreview } from '../../core/selection-undo';
import type { RunPreview } from '../selection/preview-run';
import { READS_AT_ONCE, isOutage } from '../selection/run-undo';
import type { UndoClient } from '../selection/undo-records';
import { fileEffectKey } from './file-effect';
import { readRunEffects, withFate } from './run-effects';
import { type FoundEffect, effectKey } from './task-effects';

export type ListedEffect = FoundEffect & { readonly fate: Fate };

export interface RunEffects {
  readonly effects: readonly ListedEffect[];
  /** The type of the error, if the effects could not be read. Its message might have content of the task. */
  readonly failure?: string;
}

const WITHOUT_COMPENSATE: readonly Fate[] = ['noCompensate', 'threw', 'interrupted'];

/** Reads the effects of a run that are still in place. A run that is undone has at least one, so that it can be left out. */
export async function listRunEffects(client: UndoClient, preview: RunPreview): Promise<RunEffects> {
  const { id } = preview.run;
  const { found, ...failure } = await tryRead(client, id);
  const hasFiles = (items: RunPreview['stays']): boolean => items.some(({ subject }) => subject === 'files');
  const restoresFiles =
    preview.kind === 'undoable' && preview.undoes.some(({ subject }) => subject === 'files');
  const withFiles = found.flatMap((one): FoundEffect[] => {
    if (one.key !== fileEffectKey(id) || restoresFiles) return [one];
    if (hasFiles(preview.stays)) return [{ ...one, fate: 'laterFiles' }];
    // An edit of the thread has removed the changes.
    return preview.kind === 'undoable' || preview.run.reason === 'nothingToUndo' ? [] : [one];
  });
  const effects = (
    preview.kind === 'left'
      ? withFate(withFiles, preview.run.reason === 'running' ? 'running' : 'leftAlone')
      : withFiles
  ).filter((one): one is ListedEffect => one.fate !== 'gone');
  if (preview.kind === 'undoable' && !effects.some(({ fate }) => isUndone(fate))) {
    const tool = [...new Set(preview.undoes.map(({ name }) => name))].join(', ') || preview.run.kind;
    effects.push({ key: effectKey(id), time: preview.at, tool, fate: 'compensated' });
  }
  return { effects, ...failure };
}

/** Returns the items for the totals of staying effects. The preview of a run that cannot be undone has none. */
export function listStaying(preview: RunPreview, effects: readonly ListedEffect[] = []): RunPreview['stays'] {
  if (preview.kind === 'undoable' || preview.stays.length > 0) return preview.stays;
  return effects.flatMap(({ tool: name, fate, kind }) =>
    WITHOUT_COMPENSATE.includes(fate) && kind !== undefined ? { name, count: 1, reason: kind } : [],
  );
}

export function toRow(
  token: string,
  run: string,
  { key, fate, kind: _kind, ...facts }: ListedEffect,
): EffectRow {
  return { id: effectId(token, key), run, ...facts, ...outcomeOf(fate) };
}

/** Reads up to `limit` rows of a stored preview from its tasks. Rows whose data has been erased are missing. */
export async function readStoredRows(
  client: UndoClient,
  { runs, left, token, narrows = token }: SelectionUndoPreview,
  offset: number,
  limit: number,
): Promise<EffectRow[]> {
  const stored = [...runs, ...left].flatMap(({ id, rows = [] }) =>
    rows.map(([key, fate]) => ({ id, key, fate })),
  );
  const wanted = stored.slice(offset, offset + limit);
  const byRun = new Map(
    await mapConcurrently([...new Set(wanted.map(({ id }) => id))], READS_AT_ONCE, async (id) => {
      const { found } = await tryRead(client, id);
      return [id, new Map(found.map((one) => [one.key, one]))] as const;
    }),
  );
  return wanted.flatMap(({ id, key, fate }) => {
    const found = byRun.get(id)?.get(key);
    return found === undefined ? [] : toRow(narrows, id, { ...found, fate });
  });
}

async function tryRead(client: UndoClient, id: string): Promise<{ found: FoundEffect[]; failure?: string }> {
  try {
    return { found: await readRunEffects(client, id) };
  } catch (error) {
    if (isOutage(error)) throw error;
    return { found: [], failure: failureInfo(error).type };
  }
}
