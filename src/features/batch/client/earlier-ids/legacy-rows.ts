/**
 * The reader of release 0.1.0+2. A batch's id is a hash of its rows, so only this reader finds the batches
 * that the release started. Do not fix its faults, and do not use it for new batches.
 */
import { createReadStream } from 'node:fs';
import { open, readFile, readdir, stat } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { TextDecoder } from 'node:util';
import * as Papa from 'papaparse';
import type { Decimals } from '../../core/batch';
import { CadreError, inputInvalid } from '../../../../core/errors/failures';
import { readNumber } from '../../../../core/text/typed-number';
import { decodeText } from '../../../../util/files/decode-text';
import { parseJson } from '../../../../util/files/text-file';
import type { RowsOfFile } from '../rows/rows-of-file';

/** Larger files are read piece by piece, and must be UTF-8. */
const WHOLE_MAXIMUM_BYTES = 64 * 1024 * 1024;
/** Lines in which the header of a table is looked for. */
const HEADER_LINES = 20;

const TABLES: readonly string[] = ['.csv', '.tsv', '.tab'];
const LINES: readonly string[] = ['.jsonl', '.ndjson', '.json', '.txt'];

/** Returns undefined if the release could not open `path`. Iterating throws InputInvalid. */
export async function legacyRowsOfFile(path: string, encoding?: string): Promise<RowsOfFile | undefined> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined) return undefined;
  if (found.isDirectory()) return { rows: documentsIn(path, encoding), fromTable: false };
  const extension = extname(path).toLowerCase();
  if (TABLES.includes(extension)) return table(path, encoding);
  if (LINES.includes(extension)) return { rows: jsonRows(path, encoding), fromTable: false };
  return undefined;
}

async function* documentsIn(folder: string, encoding?: string): AsyncGenerator {
  const names = (await readdir(folder, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile() && !entry.name.startsWith('.'))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
  for (const path of names) {
    yield { id: path.slice(join(folder, '/').length), text: await readText(path, encoding) };
  }
}

async function* jsonRows(path: string, encoding?: string): AsyncGenerator {
  let number = 0;
  let first = true;
  for await (const line of linesOf(path, encoding)) {
    number += 1;
    if (line.trim() === '') continue;
    if (first && line.trimStart().startsWith('[')) {
      yield* await jsonList(path, encoding);
      return;
    }
    first = false;
    try {
      yield parseJson(line);
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new CadreError('InputInvalid', `Line ${number} of ${path} is not JSON: ${reason}`, { cause });
    }
  }
}

/** The items of a file that is one list. */
async function jsonList(path: string, encoding?: string): Promise<readonly unknown[]> {
  let value: unknown;
  try {
    value = parseJson(await readText(path, encoding));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CadreError('InputInvalid', `${path} is not JSON: ${reason}`, { cause });
  }
  return Array.isArray(value) ? value : [value];
}

/** Finds the decimal separators while the rows are read. */
function table(path: string, encoding?: string): RowsOfFile {
  const decimals = new Map<string, Decimals[string]>();
  async function* rows(): AsyncGenerator<Record<string, string>> {
    for await (const row of tableRows(path, encoding)) {
      for (const [column, text] of Object.entries(row)) {
        const known = decimals.get(column);
        if (known === 'both') continue;
        const number = readNumber(text.trim());
        if (number?.kind !== 'certain' || number.decimal === undefined) continue;
        decimals.set(column, known === undefined || known === number.decimal ? number.decimal : 'both');
      }
      yield row;
    }
  }
  return { rows: rows(), fromTable: true, decimals: () => Object.fromEntries(decimals) };
}

async function* tableRows(path: string, encoding?: string): AsyncGenerator<Record<string, string>> {
  let header: readonly string[] | undefined;
  let waiting: string[][] = [];
  const rowOf = (cells: readonly string[]): Record<string, string> =>
    Object.fromEntries(
      (header ?? []).flatMap((name, index) => (name === '' ? [] : [[name, cells[index] ?? '']])),
    );
  for await (const cells of cellsOf(path, encoding)) {
    if (header !== undefined) {
      yield rowOf(cells);
      continue;
    }
    waiting.push(cells);
    if (waiting.length < HEADER_LINES) continue;
    [header, waiting] = splitHeader(waiting);
    for (const line of waiting) yield rowOf(line);
  }
  if (header !== undefined) return;
  [header, waiting] = splitHeader(waiting);
  for (const line of waiting) yield rowOf(line);
}

/** The header is the first line with as many filled cells as most lines have: a title may be above it. */
function splitHeader(lines: readonly string[][]): [header: readonly string[], rows: string[][]] {
  const widths = lines.map((cells) => cells.filter((cell) => cell.trim() !== '').length);
  const usual = widths.toSorted((a, b) => a - b)[Math.floor(widths.length / 2)] ?? 0;
  const at = Math.max(
    0,
    widths.findIndex((width) => width >= usual),
  );
  return [(lines[at] ?? []).map((name) => name.trim()), lines.slice(at + 1)];
}

async function* cellsOf(path: string, encoding?: string): AsyncGenerator<string[]> {
  const options = { skipEmptyLines: 'greedy' } as const;
  if ((await stat(path)).size <= WHOLE_MAXIMUM_BYTES) {
    yield* Papa.parse<string[]>(await readText(path, encoding), options).data;
    return;
  }
  const parser = Papa.parse(Papa.NODE_STREAM_INPUT, options);
  createReadStream(path, 'utf8').pipe(parser);
  yield* parser as AsyncIterable<string[]>;
}

/** The lines of a text file, without their ends. */
async function* linesOf(path: string, encoding?: string): AsyncGenerator<string> {
  if ((await stat(path)).size <= WHOLE_MAXIMUM_BYTES) {
    yield* (await readText(path, encoding)).split('\n');
    return;
  }
  const file = await open(path);
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let rest = '';
  try {
    for await (const bytes of file.createReadStream()) {
      const lines = (rest + decoder.decode(bytes as Buffer, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) yield line.endsWith('\r') ? line.slice(0, -1) : line;
    }
    yield rest + decoder.decode();
  } catch (cause) {
    if (!(cause instanceof TypeError)) throw cause;
    throw new CadreError('InputInvalid', `${path} is larger than 64 MB and not in UTF-8: save it as UTF-8`, {
      cause,
    });
  }
}

async function readText(path: string, encoding: string | undefined): Promise<string> {
  const bytes = await readFile(path);
  const decoded = decodeText(bytes, { encoding });
  if (decoded.kind === 'text') return decoded.text;
  if (decoded.kind === 'binary') throw inputInvalid(path, 'a text file', 'a binary file');
  // The release replaced invalid bytes of UTF-8. This text only finds an id, and never runs.
  return new TextDecoder().decode(bytes).replace(/\r\n?/g, '\n');
}
