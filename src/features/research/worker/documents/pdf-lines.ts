/** Converts the positioned text of a PDF page to lines, and puts columns in reading order. */

/** A line of text on a page. */
export interface PdfLine {
  readonly page: number;
  readonly text: string;
  /** Distance from the bottom of the page in points. */
  readonly y: number;
  /** Font size in points. */
  readonly size: number;
  readonly spans: readonly Span[];
}

/** Text between wide gaps. Its edges are in points from the left of the page. */
interface Span {
  readonly text: string;
  readonly from: number;
  readonly to: number;
}

/** A piece of text as returned by unpdf. Items without `str` mark structure. */
export interface PdfItem {
  readonly str?: string;
  /**
   * Transformation matrix. The last two numbers are the position from the left and from the bottom. The two
   * before them give the font size.
   */
  readonly transform?: readonly number[];
  readonly width?: number;
  readonly hasEOL?: boolean;
}

// Distances are multiples of the font size.
const SAME_LINE = 0.5;
const COLUMN_GAP = 0.8;
const CELL_GAP = 2;
const SECTION_GAP = 3;
/** Maximum number of lines that are searched for the rest of a column or row. */
const SEARCHED_LINES = 200;
const PROSE_LINE_LENGTH = 15;
const VALUE = /^\p{Sc}? ?-?\d[\d.,/ -]*(?:\p{Sc}|%|\p{Lu}{3}|\p{L}+ \d{4})?$/u;
const LABEL_MAXIMUM_LENGTH = 30;
const LIST_MARKER = /^(?:[^\p{L}\p{N}]|\(?\w{1,3}[.)]|\[\S+\]|\d{1,3}(?:\.\d{1,2})*\.?)$/u;

/** Joins the text of a page to lines, in drawing order. */
export function linesOfItems(page: number, items: readonly PdfItem[]): PdfLine[] {
  const lines: { page: number; y: number; size: number; spans: Span[] }[] = [];
  let open: (typeof lines)[number] | undefined;
  let space = '';
  for (const { str = '', transform = [], width = 0, hasEOL } of items) {
    const [, , c = 0, d = 0, from = 0, y = 0] = transform;
    const size = Math.hypot(c, d);
    if (str.trim() === '') space += str;
    else {
      if (open === undefined || Math.abs(open.y - y) > SAME_LINE * Math.max(size, open.size)) {
        open = { page, y, size, spans: [] };
        lines.push(open);
      }
      open.size = Math.max(open.size, size);
      const last = open.spans.at(-1);
      const to = from + width;
      if (last === undefined || from - last.to > COLUMN_GAP * size) open.spans.push({ text: str, from, to });
      else open.spans.splice(-1, 1, { text: last.text + space + str, from: last.from, to });
      space = '';
    }
    if (hasEOL === true) open = undefined;
  }
  return attachValues(lines.map((line) => withSpans(line, line.spans)));
}

/** Moves values to the line of their label, if all labels were drawn first. */
function attachValues(all: readonly PdfLine[]): PdfLine[] {
  const lines: PdfLine[] = [];
  for (const line of all) {
    const isValue = VALUE.test(line.text);
    const label = lines.slice(-SEARCHED_LINES).find(({ y, text, spans }) => {
      if (Math.abs(y - line.y) > 1 || (spans.at(-1)?.to ?? 0) > leftEdge(line)) return false;
      return (
        (spans.at(-1)?.text.length ?? 0) <= LABEL_MAXIMUM_LENGTH &&
        (isValue || /^\p{Lu}\S*(?: \S+)?:$/u.test(text))
      );
    });
    if (label === undefined) lines.push(line);
    else lines[lines.lastIndexOf(label)] = withSpans(label, [...label.spans, ...line.spans]);
  }
  return lines;
}

/** Separates columns of prose that were drawn row by row. Tables keep their rows. */
export function inReadingOrder(all: readonly PdfLine[]): PdfLine[] {
  const lines = [...all];
  for (let at = 0; at < lines.length; at++) {
    const firstEnd = Math.min(lines[at]?.spans[0]?.to ?? 0, lines[at - 1]?.spans[0]?.to ?? Infinity);
    for (const { from } of lines[at]?.spans ?? []) {
      if (from > firstEnd && separateColumns(lines, at, from - 1)) break;
    }
  }
  return lines;
}

/** Reorders the lines around `at` and returns true, if there is prose on both sides of `gutter`. */
function separateColumns(lines: PdfLine[], at: number, gutter: number): boolean {
  const follows = (index: number): boolean => {
    const [above, below] = [lines[index - 1], lines[index]];
    if (above === undefined || above.page !== below?.page || Math.abs(index - at) > SEARCHED_LINES)
      return false;
    const distance = (above.y - below.y) / above.size;
    // An indented first line must not hide the rest of its column.
    const crosses = ({ from, to }: Span): boolean => from < gutter - CELL_GAP * above.size && to > gutter;
    return (
      distance > -1 && distance < SECTION_GAP && !above.spans.some(crosses) && !below.spans.some(crosses)
    );
  };
  let [first, end] = [at, at + 1];
  while (follows(first)) first--;
  while (follows(end)) end++;
  const column = (isLeft: boolean): PdfLine[] =>
    lines
      .slice(first, end)
      .map((line) =>
        withSpans(
          line,
          line.spans.filter(({ to }) => to <= gutter === isLeft),
        ),
      )
      .filter(({ text }) => text !== '');
  const left = column(true);
  if (!isProse(left) || !isProse(column(false))) return false;
  lines.splice(first, end - first, ...left, ...column(false));
  return true;
}

/** Returns true if the lines contain sentences, and at least a third of them continue the previous line. */
function isProse(lines: readonly PdfLine[]): boolean {
  const wrapped = lines.filter(({ text }, index) => {
    const above = lines[index - 1]?.text ?? '';
    return above.length >= PROSE_LINE_LENGTH && !/[.!?。]$/.test(above) && /^[\p{Ll}\p{Lo}]/u.test(text);
  });
  return (
    wrapped.length >= lines.length / 3 && lines.some(({ text }) => /[\p{L}\d][.!?](?: |$)|。/u.test(text))
  );
}

/** Returns the line with ` | ` between its cells, or undefined if it is not a table row. */
export function rowOf({ spans, size }: PdfLine): string | undefined {
  const startsCell = spans.map(({ from }, index) => {
    const before = spans[index - 1];
    if (before === undefined || (index === 1 && LIST_MARKER.test(before.text))) return false;
    // Justified text has its widest spaces after a sentence.
    return from - before.to > CELL_GAP * size * (before.text.endsWith('.') ? 2 : 1);
  });
  if (!startsCell.includes(true)) return undefined;
  return spans
    .map(({ text }, index) => (startsCell[index] === true ? `| ${text}` : text))
    .join(' ')
    .trim();
}

export function leftEdge({ spans }: PdfLine): number {
  return spans[0]?.from ?? 0;
}

function withSpans({ page, y, size }: Omit<PdfLine, 'text'>, spans: readonly Span[]): PdfLine {
  return { page, y, size, spans, text: spans.map(({ text }) => text.trim()).join(' ') };
}
