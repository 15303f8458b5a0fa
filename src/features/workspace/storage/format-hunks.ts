const CONTEXT_LINES = 3;
/** The search takes time in proportion to the square of the edits, and at worst to edits times lines. */
const EDITS_MAXIMUM = 2000;
const COMPARISONS_MAXIMUM = 40_000_000;
const NO_NEWLINE = '\\ No newline at end of file\n';

/** Returns the hunks of a unified diff. Texts with too many differences get one hunk that replaces all lines. */
export async function formatHunks(before: string, after: string): Promise<string> {
  if (before === after) return '';
  const [oldLines, newLines] = [countLines(before), countLines(after)];
  const maxEditLength = Math.min(EDITS_MAXIMUM, Math.floor(COMPARISONS_MAXIMUM / (oldLines + newLines)));
  if (before !== '' && after !== '' && Math.max(1, Math.abs(oldLines - newLines)) <= maxEditLength) {
    const { structuredPatch } = await import('diff');
    const found = structuredPatch('', '', before, after, '', '', { context: CONTEXT_LINES, maxEditLength });
    if (found !== undefined)
      return found.hunks.map((hunk) => `${formatHeader(hunk)}${hunk.lines.join('\n')}\n`).join('');
  }
  const header = formatHeader({ oldStart: 1, oldLines, newStart: 1, newLines });
  return `${header}${markLines('-', before)}${markLines('+', after)}`;
}

function formatHeader(hunk: Record<'oldStart' | 'oldLines' | 'newStart' | 'newLines', number>): string {
  // An empty range names the line before it.
  const range = (start: number, lines: number): string => `${lines === 0 ? start - 1 : start},${lines}`;
  return `@@ -${range(hunk.oldStart, hunk.oldLines)} +${range(hunk.newStart, hunk.newLines)} @@\n`;
}

function countLines(text: string): number {
  let lines = text === '' || text.endsWith('\n') ? 0 : 1;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) lines += 1;
  return lines;
}

function markLines(mark: string, text: string): string {
  if (text === '') return '';
  const isEnded = text.endsWith('\n');
  const lines = (isEnded ? text.slice(0, -1) : text).replaceAll('\n', `\n${mark}`);
  return `${mark}${lines}\n${isEnded ? '' : NO_NEWLINE}`;
}
