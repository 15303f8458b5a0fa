import { firstFew } from '../../../../util/first-few';
import { NO_SEPARATOR, RecordSplitter } from './record-splitter';
import { ROW_TEXT_MAXIMUM, type Source } from './source';
import { type Line, linesOf } from './source-text';
import { SAMPLE_RECORDS, type TableRecord, headerIndex, isValue } from './table-header';

interface Dialect {
  readonly separator: string;
  readonly header: readonly string[];
  /** Number of sampled records that are as wide as the header. */
  readonly matches: number;
}

/** The first one wins a tie. */
const SEPARATORS: readonly string[] = ['\t', ';', ',', '|', '\x1e', '\x1f'];
const SAMPLE_LINES = 1000;

/** Reads the records of a CSV or TSV file. Detects the separator unless it is given. */
export async function* csvRecords(source: Source, given?: string): AsyncGenerator<TableRecord> {
  const sample = await firstLines(source);
  // Excel reads the separator from a first line such as `sep=;`.
  const declared = /^"?sep=(.)"?$/i.exec(sample[0]?.text ?? '')?.[1];
  const skipped = declared === undefined ? 0 : 1;
  const known = declared ?? given;
  const [dialect] = (known === undefined ? SEPARATORS : [known])
    .flatMap((one) => dialectOf(sample.slice(skipped), one) ?? [])
    .sort((a, b) => b.matches - a.matches || b.header.length - a.header.length);
  const { separator = known ?? NO_SEPARATOR, header = [] } = dialect ?? {};
  const isSpaced = header.length > 1 && header.slice(1).every((name) => name.startsWith(' '));
  const splitter = new RecordSplitter(source.name, separator, isSpaced);
  const joined: string[] = [];
  for await (const lines of linesOf(source)) {
    for (const line of lines) {
      const record = line.number > skipped ? splitter.add(line) : undefined;
      if (record === undefined) continue;
      if (line.number > record.line && looksLikeRows(record, separator))
        joined.push(`${record.line} to ${line.number}`);
      yield line.end === '' ? { ...record, lacksLineEnd: true } : record;
    }
  }
  splitter.end();
  if (joined.length > 0) {
    source.warn(
      `Quotes join the lines ${firstFew(joined)} of ${source.name} into one row. If they are separate rows, remove the quotes`,
    );
  }
}

/** Two stray quotes are valid CSV. They show only in that most lines between them are as wide as a row. */
function looksLikeRows({ cells }: TableRecord, separator: string): boolean {
  const isWide = cells
    .join(separator)
    .split(/[\r\n]+/)
    .map((line) => line.split(separator).length >= cells.length);
  return isWide[0] === true && isWide.at(-1) === true && 2 * isWide.filter(Boolean).length > isWide.length;
}

async function firstLines(source: Source): Promise<Line[]> {
  const sample: Line[] = [];
  let length = 0;
  for await (const lines of linesOf(source)) {
    for (const line of lines) {
      length += line.text.length;
      if (sample.push(line) === SAMPLE_LINES || length > ROW_TEXT_MAXIMUM) return sample;
    }
  }
  return sample;
}

/** Returns undefined if `separator` does not split the lines into columns. */
function dialectOf(lines: readonly Line[], separator: string): Dialect | undefined {
  const records = firstRecords(lines, separator);
  const at = headerIndex(records);
  const { cells: header = [], line = 0 } = records[at] ?? {};
  if (header.length < 2) return undefined;
  const matches = records.slice(at).filter(({ cells }) => cells.length === header.length).length;
  if (at > 0 && records[0]?.cells.length === 1) {
    // The first line is a title, or the header of a single column whose texts contain the separator.
    const hasGap = lines.some(({ number, text }) => number === line - 1 && text.trim() === '');
    const isText = header.every(isValue) || header.some((cell) => cell.startsWith(' '));
    if (!hasGap && (isText || matches < 2 || matches <= (records.length - at) / 2)) return undefined;
  }
  return { separator, header, matches };
}

function firstRecords(lines: readonly Line[], separator: string): TableRecord[] {
  const splitter = new RecordSplitter('', separator);
  const records: TableRecord[] = [];
  try {
    for (const line of lines) {
      const record = splitter.add(line);
      if (record !== undefined && records.push(record) === SAMPLE_RECORDS) break;
    }
  } catch {
    // A wrong separator makes quotes look stray. Real faults are reported when the rows are read.
  }
  return records;
}
