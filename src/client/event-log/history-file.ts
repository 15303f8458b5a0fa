/**
 * Reads a history from a file, as if it came from a server. The file is an export of Cadre, or a history that
 * Temporal's tools wrote.
 */
import { open } from 'node:fs/promises';
import type { LoadedDataConverter } from '@temporalio/common';
import { CadreError, isCadreError } from '../../core/errors/failures';
import type { HistoryFact } from '../../core/event-log/history-facts';
import { isRecord, parseJson, valueAt } from '../../core/values/json';
import {
  EXPORT_FORMAT,
  type ExportEnd,
  type ExportHeader,
  ExportParser,
  asHeader,
  isExportEnd,
  isExportStart,
} from '../../core/event-log/export-format';
import { unicodeText } from '../../util/files/text-file';
import { fileLines } from './file-lines';
import { factsOfJson } from './history-decoder';
import { type ReadProblem, ReadProblems } from './read-problems';
import type { FactSource, FollowOptions } from './task-log';
import { SerializationContexts } from './serialization-contexts';
import { converterFor } from '../extensions/extend-client';

/** A file as a source of facts. */
export interface HistoryFile extends FactSource {
  /**
   * `export`: written by `cadre export`. `history`: written by Temporal's tools, and held in memory while it
   * is read.
   */
  readonly kind: 'export' | 'history';
  /** Header of the file. For a `history`, it comes from the first event, and `cadre` is empty. */
  readonly header: ExportHeader;
  /** Returns the problems so far. The list is complete after the last fact. */
  problems(): readonly ReadProblem[];
}

interface Decoding {
  readonly converter: LoadedDataConverter;
  readonly namespace: string;
}

/** Maximum size of a file that is not an export, because it is held in memory. */
const HISTORY_MAXIMUM_BYTES = 256 * 1024 * 1024;

/**
 * Opens a file that `cadre export` or Temporal's tools wrote. `converter` decodes its payloads (default:
 * Temporal's own, with `CADRE_ENCRYPTION_KEYS`), and its codecs get `namespace` in their context. Throws HistoryFileInvalid for any other file.
 */
export async function fileSource(
  path: string,
  converter: LoadedDataConverter = converterFor({}),
  namespace = 'default',
): Promise<HistoryFile> {
  const decoding = { converter, namespace };
  try {
    for await (const { text } of fileLines(path)) {
      // Another tool may have written the export in a single line. Such a file is read as a whole.
      if (isExportStart(text) && !isExportInOneLine(text)) return await ExportFile.open(path, text, decoding);
      break;
    }
    return await TemporalFile.open(path, decoding);
  } catch (error) {
    throw asInvalid(path, error);
  }
}

function isExportInOneLine(line: string): boolean {
  return line.includes(',"events":[') && isRecord(parseJson(line));
}

/** An export, which is read line by line. */
class ExportFile implements HistoryFile {
  readonly kind = 'export';
  private reading = new ReadProblems();

  private constructor(
    private readonly path: string,
    readonly header: ExportHeader,
    private readonly complete: boolean,
    private readonly decoding: Decoding,
  ) {}

  static async open(path: string, firstLine: string, decoding: Decoding): Promise<ExportFile> {
    const [part] = new ExportParser().next(firstLine);
    if (part?.kind !== 'header') throw invalid(path, 'its first line, the header, is damaged');
    return new ExportFile(path, part.header, isExportEnd(await lastLine(path)), decoding);
  }

  get id(): string {
    return this.header.workflowId;
  }

  problems(): readonly ReadProblem[] {
    return this.reading.list;
  }

  async *facts({ signal }: FollowOptions = {}): AsyncGenerator<HistoryFact> {
    const problems = (this.reading = new ReadProblems());
    const contexts = new SerializationContexts(this.decoding.namespace, this.id);
    const parser = new ExportParser();
    let line = 0;
    let last = '';
    for await (const { number, text, garbled, ended } of fileLines(this.path)) {
      signal?.throwIfAborted();
      line = number;
      if (garbled) problems.damaged(number, 'the line is not valid UTF-8');
      for (const part of parser.next(text)) {
        if (part.kind === 'misplaced') problems.damaged(number, part.message);
        if (part.kind !== 'event') continue;
        const json = parseJson(part.text);
        if (json === undefined) {
          if (ended) problems.damaged(number, 'an event that is no JSON');
          continue;
        }
        const run = { workflowId: this.id, runId: part.runId, contexts };
        for (const fact of await factsOfJson(this.decoding.converter, json, run)) {
          problems.note(fact);
          last = `event ${fact.eventId} of run ${fact.runId}`;
          yield fact;
        }
      }
      // The rest of the file contains no events of the history.
      if (this.complete && parser.end === 'cutAfterEvents') return;
    }
    const words = formatEnd(parser.end, line, last);
    if (words !== undefined) problems.cutOff(line, words);
  }
}

function formatEnd(end: ExportEnd, line: number, last: string): string | undefined {
  if (end === 'complete') return undefined;
  const where = `the file is cut off at line ${line}`;
  return end === 'cutAfterEvents'
    ? `${where}: its events are all there, its log and chain are not`
    : `${where}${last === '' ? '' : `, after ${last}`}: what came then is missing`;
}

/** A history as `temporal workflow show --output json`, the Web UI or an SDK writes it. */
class TemporalFile implements HistoryFile {
  readonly kind = 'history';
  private reading = new ReadProblems();

  private constructor(
    readonly header: ExportHeader,
    private readonly runs: readonly Run[],
    private readonly decoding: Decoding,
  ) {}

  static async open(path: string, decoding: Decoding): Promise<TemporalFile> {
    const { header, runs } = await readRuns(path);
    return new TemporalFile(header, runs, decoding);
  }

  get id(): string {
    return this.header.workflowId;
  }

  problems(): readonly ReadProblem[] {
    return this.reading.list;
  }

  async *facts({ signal }: FollowOptions = {}): AsyncGenerator<HistoryFact> {
    const problems = (this.reading = new ReadProblems());
    const contexts = new SerializationContexts(this.decoding.namespace, this.id);
    for (const { runId, events } of this.runs) {
      for (const event of events) {
        signal?.throwIfAborted();
        for (const fact of await factsOfJson(this.decoding.converter, event, {
          workflowId: this.id,
          runId,
          contexts,
        })) {
          problems.note(fact);
          yield fact;
        }
      }
    }
  }
}

interface Run {
  readonly runId: string;
  readonly events: readonly unknown[];
}

const STARTED = 'workflowExecutionStartedEventAttributes';

/** Reads a whole file: an export that another tool has reformatted, or a history, which has a single run. */
async function readRuns(path: string): Promise<{ header: ExportHeader; runs: readonly Run[] }> {
  const value = parseJson(await readWhole(path));
  const { cadre, earlier, events }: Record<string, unknown> = isRecord(value) ? value : { events: value };
  if (!Array.isArray(events))
    throw invalid(path, 'it is neither an export of Cadre nor a history of Temporal');
  const last = events as unknown[];
  const started = valueAt(last[0], [STARTED]);
  const header = asHeader(cadre);
  if (header !== undefined) {
    const before = Array.isArray(earlier) ? (earlier as unknown[]) : [];
    const runs = [...before, { runId: header.runs.at(-1), events: last }].flatMap((run) => asRun(run) ?? []);
    return { header, runs };
  }
  if (!isRecord(started)) throw invalid(path, 'its first event is not the start of a workflow');
  const made = headerOf(started);
  return { header: made, runs: [{ runId: made.runs[0] ?? '', events: last }] };
}

function asRun(value: unknown): Run | undefined {
  if (!isRecord(value)) return undefined;
  const { runId, events } = value;
  return typeof runId === 'string' && Array.isArray(events)
    ? { runId, events: events as unknown[] }
    : undefined;
}

/** Returns a header with the data of a workflow's first event. */
function headerOf(started: Record<string, unknown>): ExportHeader {
  const text = (...fields: string[]): string => {
    const value = valueAt(started, fields);
    return typeof value === 'string' ? value : '';
  };
  return {
    format: EXPORT_FORMAT,
    workflowId: text('workflowId'),
    workflowType: text('workflowType', 'name'),
    cadre: '',
    exportedAt: 0,
    runs: [text('originalExecutionRunId')],
  };
}

async function readWhole(path: string): Promise<string> {
  const file = await open(path);
  try {
    const { size } = await file.stat();
    if (size > HISTORY_MAXIMUM_BYTES) {
      throw invalid(
        path,
        `it is not an export of Cadre, and too large for another history: ${size} bytes, limit ${HISTORY_MAXIMUM_BYTES}`,
      );
    }
    const bytes = await file.readFile();
    try {
      return unicodeText(bytes);
    } catch (error) {
      throw invalid(path, (error as Error).message, error);
    }
  } finally {
    await file.close();
  }
}

/** Returns the last line of a file, from its last 200 bytes. The last line of an export is shorter. */
async function lastLine(path: string): Promise<string> {
  const file = await open(path);
  try {
    const { size } = await file.stat();
    const bytes = Buffer.alloc(Math.min(size, 200));
    await file.read(bytes, 0, bytes.length, size - bytes.length);
    return bytes.toString('utf8').trimEnd().split('\n').at(-1) ?? '';
  } finally {
    await file.close();
  }
}

function invalid(path: string, why: string, cause?: unknown): CadreError {
  return new CadreError('HistoryFileInvalid', `Cannot read ${path}: ${why}`, { cause });
}

/** Converts an error of the file system to HistoryFileInvalid. Returns any other error unchanged. */
function asInvalid(path: string, error: unknown): unknown {
  const { code, message } = error as NodeJS.ErrnoException;
  if (isCadreError(error) || code === undefined) return error;
  return invalid(path, code === 'ENOENT' ? 'there is no such file' : message, error);
}
