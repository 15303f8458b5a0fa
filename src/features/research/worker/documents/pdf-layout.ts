/**
 * Converts the lines of PDF pages to blocks. A PDF has no paragraphs, so they are derived from the
 * distance between lines, and headings from the font size. Page headers and footers are removed.
 */
import type { Block } from './document';
import { isAmountLine, isFormLine } from './label-value';
import { LineJoiner } from './line-joiner';
import { type PdfLine, inReadingOrder, leftEdge, rowOf } from './pdf-lines';
import { TextBuilder } from './text-builder';

const WIDE_GAP = 1.35;
const USUAL_PITCH = 1.2;
const PITCH_MAXIMUM = 3;
const HEADING_SIZE = 1.15;
const HEADING_MAXIMUM_LENGTH = 150;
const NUMBERED_HEADING = /^\d+(?:\.\d+)*\.?\s+\p{Lu}[^.!?:;]{0,70}$/u;
const BULLET = /^(?:[•‣▪◦●·–—*-]|\d{1,3}[.)])\s+(?=\S)/u;
const FINISHED = /[.!?:;。…]["'”’)\]]*$/u;
const RUNNING_PAGES_MINIMUM = 3;

/** Converts the lines of a document to blocks. */
export function blocksOfLines(all: readonly PdfLine[]): Block[] {
  const lines = inReadingOrder(withoutRunningLines(all));
  const usual = mostText(lines);
  const sizes = [...new Set(lines.map(({ size }) => rounded(size)))]
    .filter((size) => size >= HEADING_SIZE * usual)
    .sort((left, right) => right - left);
  const layout = { usual, sizes, pitch: usualPitch(lines) };
  const writer = new BlockWriter(new LineJoiner(lines.map(({ text }) => text).join('\n')));
  lines.forEach((line, index) => {
    const previous = lines[index - 1];
    const next = lines[index + 1];
    const level = headingLevel(line, layout, isApart(previous, line, layout) && isApart(line, next, layout));
    const row = rowOf(line) ?? (isFormLine(line.text, previous?.text, next?.text) ? line.text : undefined);
    if (level > 0) writer.heading(line, level);
    else if (BULLET.test(line.text)) writer.item(line);
    else if (row !== undefined) writer.row(line, row);
    else writer.add(line, isApart(previous, line, layout));
  });
  return writer.finish();
}

interface Layout {
  /** Font size of most of the text, in points. */
  readonly usual: number;
  /** Font sizes of headings, in descending order. */
  readonly sizes: readonly number[];
  /** Usual distance between lines as a multiple of the font size. */
  readonly pitch: number;
}

class BlockWriter {
  private readonly blocks: Block[] = [];
  private lines: PdfLine[] = [];
  private kind: Block['kind'] = 'paragraph';

  constructor(private readonly joiner: LineJoiner) {}

  heading(line: PdfLine, level: number): void {
    this.begin('heading', line);
    this.flush(level);
  }

  item(line: PdfLine): void {
    this.begin('item', { ...line, text: line.text.replace(BULLET, '') });
  }

  /** Starts a row, unless the line is justified text with wide spaces that continues a sentence. */
  row(line: PdfLine, text: string): void {
    if (this.kind !== 'row' && line.spans.length > 2 && this.continuesSentence(line)) this.lines.push(line);
    else this.begin('row', { ...line, text });
  }

  /**
   * Adds a line. `apart`: the layout separates it from the previous line. It still joins the same block if it
   * continues a sentence. An indented line continues a row.
   */
  add(line: PdfLine, apart: boolean): void {
    const endsRow = this.kind === 'row' && leftEdge(line) < (this.lines[0]?.spans[0]?.to ?? 0);
    if ((apart || endsRow) && !this.continuesSentence(line)) this.flush();
    this.lines.push(line);
  }

  finish(): Block[] {
    this.flush();
    return this.blocks;
  }

  private continuesSentence({ text }: PdfLine): boolean {
    const last = this.lines.at(-1);
    return last !== undefined && !FINISHED.test(last.text) && /^\p{Ll}/u.test(text);
  }

  private begin(kind: Block['kind'], line: PdfLine): void {
    this.flush();
    this.kind = kind;
    this.lines.push(line);
  }

  private flush(level = 0): void {
    const builder = new TextBuilder();
    this.lines.forEach(({ text, page }, index) => {
      builder.add(this.joiner.before(text, this.lines[index + 1]?.text ?? ''), page);
    });
    const block = builder.build(this.kind, level);
    if (block !== undefined) this.blocks.push(block);
    this.lines = [];
    this.kind = 'paragraph';
  }
}

function headingLevel(line: PdfLine, { usual, sizes }: Layout, alone: boolean): number {
  if (line.text.length > HEADING_MAXIMUM_LENGTH || !/\p{L}/u.test(line.text)) return 0;
  if (isAmountLine(line.text)) return 0;
  if (line.size >= HEADING_SIZE * usual) return Math.min(6, sizes.indexOf(rounded(line.size)) + 1);
  return alone && NUMBERED_HEADING.test(line.text) ? Math.min(6, sizes.length + 1) : 0;
}

/**
 * Returns true if two lines belong to different paragraphs, because of their distance, their font size, or a
 * page or column break.
 */
function isApart(above: PdfLine | undefined, below: PdfLine | undefined, { pitch }: Layout): boolean {
  if (above === undefined || below === undefined || above.page !== below.page) return true;
  const distance = above.y - below.y;
  return (
    distance < 0 || distance > WIDE_GAP * pitch * above.size || rounded(above.size) !== rounded(below.size)
  );
}

/** Returns the median distance between neighbouring lines. */
function usualPitch(lines: readonly PdfLine[]): number {
  const pitches = lines.flatMap((line, index) => {
    const above = lines[index - 1];
    if (above === undefined || above.page !== line.page) return [];
    const pitch = (above.y - line.y) / Math.max(1, above.size);
    return pitch > 0 && pitch < PITCH_MAXIMUM ? [pitch] : [];
  });
  pitches.sort((left, right) => left - right);
  return pitches[pitches.length >> 1] ?? USUAL_PITCH;
}

/** Returns the font size of most characters. */
function mostText(lines: readonly PdfLine[]): number {
  const characters = new Map<number, number>();
  for (const { size, text } of lines)
    characters.set(rounded(size), (characters.get(rounded(size)) ?? 0) + text.length);
  return [...characters].sort((left, right) => right[1] - left[1] || left[0] - right[0])[0]?.[0] ?? 0;
}

function rounded(size: number): number {
  return Math.round(size * 2) / 2;
}

/** Maximum number of lines in a page header or footer. */
const RUNNING_LINES_MAXIMUM = 4;

/**
 * Removes page numbers, and lines that repeat at the top or bottom of most pages. Digits are ignored in the
 * comparison, except in amounts.
 */
function withoutRunningLines(all: readonly PdfLine[]): readonly PdfLine[] {
  let lines = all;
  for (let times = 0; times < RUNNING_LINES_MAXIMUM; times++) {
    const rest = withoutOutermost(lines);
    if (rest.length === lines.length) return lines;
    lines = rest;
  }
  return lines;
}

function withoutOutermost(lines: readonly PdfLine[]): PdfLine[] {
  const edges = lines.filter((line, index) => {
    return lines[index - 1]?.page !== line.page || lines[index + 1]?.page !== line.page;
  });
  const pages = new Set(lines.map((line) => line.page)).size;
  const counts = new Map<string, number>();
  for (const line of edges) counts.set(pattern(line), (counts.get(pattern(line)) ?? 0) + 1);
  const running = new Set(
    edges.filter((line) => {
      const times = counts.get(pattern(line)) ?? 0;
      return /^[\d\s/|–-]*$/.test(line.text) || (times >= RUNNING_PAGES_MINIMUM && times > pages / 2);
    }),
  );
  return lines.filter((line) => !running.has(line));
}

function pattern(line: PdfLine): string {
  return isAmountLine(line.text) ? line.text : line.text.replace(/\d+/g, '#');
}
