/** The texts of a preview's rows, for the command line and the workbench. */
import { isRecord } from '../../../core/values/json';
import { truncate } from '../../../core/text/one-line';
import { type EffectRow, isUndone } from '../core/effect-rows';
import type { SelectedRun } from '../core/selection-undo';

/** Counts the stored rows of runs. `restored`: those of the undone rows that are not steps. */
export function countRows(runs: readonly SelectedRun[]): Record<'undone' | 'restored' | 'stay', number> {
  const fates = runs.flatMap(({ rows = [] }) => rows.map(([, fate]) => fate));
  const undone = fates.filter(isUndone);
  const restored = undone.filter((fate) => fate === 'restored').length;
  return { undone: undone.length, restored, stay: fates.length - undone.length };
}

export function formatOwner({ tenant, user, thread }: EffectRow): string {
  return [tenant, user, thread && `(${thread})`].filter(Boolean).join(' ') || '–';
}

/** Returns the fields of an input with the shortest first, so that a long text hides no amount. `length`: the limit per field. */
export function formatInput(input: unknown, length: number): string {
  if (input === undefined) return '–';
  if (!isRecord(input)) return truncate(JSON.stringify(input), 3 * length);
  const fields = listFields(input, '').map(([name, value]) => ({
    name,
    text: truncate(JSON.stringify(value) ?? '', length),
    isText: typeof value !== 'number' && typeof value !== 'boolean',
  }));
  fields.sort((a, b) => Number(a.isText) - Number(b.isText) || a.text.length - b.text.length);
  return fields.map(({ name, text }) => `${name}=${text}`).join(' ') || '{}';
}

function listFields(value: Record<string, unknown>, prefix: string): [string, unknown][] {
  return Object.entries(value).flatMap(([name, one]): [string, unknown][] =>
    isRecord(one) && prefix === '' ? listFields(one, `${name}.`) : [[prefix + name, one]],
  );
}
