/** The texts of a preview's rows, for the command line and the workbench. */
import { countOf } from '../../../core/text/count-of';
import { isRecord } from '../../../core/values/json';
import { truncate } from '../../../core/text/one-line';
import { stamp } from '../../../format/units';
import { type EffectRow, isUndone } from '../core/effect-rows';
import type { SelectedRun } from '../core/selection-undo';

/** Maximum number of rows of each outcome in a terminal. */
const ROWS_SHOWN = 25;
const WIDTHS = { owner: 40, tool: 30, input: 70, text: 28, run: 24 } as const;

/** Returns a table with the first rows that are undone, and the first that stay. */
export function formatEffectTable(effects: readonly EffectRow[]): string[] {
  if (effects.length === 0) return [];
  const undone = effects.filter(({ outcome }) => outcome === 'undone');
  const stay = effects.filter(({ outcome }) => outcome === 'stays');
  const shown = new Set([...undone.slice(0, ROWS_SHOWN), ...stay.slice(0, ROWS_SHOWN)]);
  const cells = [
    ['TIME (UTC)', 'RUN', 'OWNER', 'TOOL', 'INPUT', 'OUTCOME'],
    ...effects
      .filter((row) => shown.has(row))
      .map((row) => [
        stamp(row.time),
        formatCell(row.run, WIDTHS.run),
        formatCell(formatOwner(row), WIDTHS.owner),
        formatCell(row.tool, WIDTHS.tool),
        formatCell(formatInput(row.input, WIDTHS.text), WIDTHS.input),
        row.reason === undefined ? row.outcome : `${row.outcome}: ${row.reason}`,
      ]),
  ];
  const widthOf = (column: number): number => Math.max(...cells.map((row) => row[column]?.length ?? 0));
  const hidden = effects.length - shown.size;
  return [
    `${countOf(effects.length, 'effect')}: ${undone.length} will be undone, ${stay.length} will stay.`,
    ...cells.map((row) =>
      `  ${row.map((text, column) => text.padEnd(widthOf(column))).join('  ')}`.trimEnd(),
    ),
    ...(hidden > 0
      ? [`  ${countOf(hidden, 'more row')}. \`--out FILE\` and \`--json\` have all rows in full.`]
      : []),
  ];
}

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

/** Shows characters that could move the cursor, set a style or reorder the line as codes. */
function formatCell(text: string, width: number): string {
  const escaped = truncate(text, width).replaceAll(
    /[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/gu,
    (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return truncate(escaped, width);
}
