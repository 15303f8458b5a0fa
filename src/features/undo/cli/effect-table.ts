import { stamp, table } from '../../../cli-kit/output';
import { countOf } from '../../../core/text/count-of';
import { truncate } from '../../../core/text/one-line';
import type { EffectRow } from '../core/effect-rows';
import { formatInput, formatOwner } from '../format/effect-rows';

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
  const hidden = effects.length - shown.size;
  return [
    `${countOf(effects.length, 'effect')}: ${undone.length} will be undone, ${stay.length} will stay.`,
    ...table(cells).map((line) => `  ${line}`),
    ...(hidden > 0
      ? [`  ${countOf(hidden, 'more row')}. \`--out FILE\` and \`--json\` have all rows in full.`]
      : []),
  ];
}

/** Shows characters that could move the cursor, set a style or reorder the line as codes. */
function formatCell(text: string, width: number): string {
  const escaped = truncate(text, width).replaceAll(
    /[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/gu,
    (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return truncate(escaped, width);
}
