/**
 * Checks that an export was not changed, and that its log matches its events.
 *
 * 1. The check covers every byte of the file: the layout, and each item by its hash and its number.
 * 2. Only the numbers and hashes of the items are held in memory.
 */
import type { LoadedDataConverter } from '@temporalio/common';
import { CadreError } from '../../core/errors/failures';
import { canonicalJson, isRecord, parseJson } from '../../core/values/json';
import {
  type ExportEnd,
  type ExportHeader,
  ExportParser,
  type ExportPart,
  isExportStart,
} from '../../core/event-log/export-format';
import { HashChain } from '../../core/event-log/hash-chain';
import { logProjection } from '../../core/event-log/logged-types';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { type FileLine, fileLines } from './file-lines';
import { factsOfJson } from './history-decoder';
import { omitUndefined } from '../../core/values/omit-undefined';
import { SerializationContexts } from './serialization-contexts';
import { converterFor } from '../extensions/extend-client';

/** One problem of an export. */
export interface ExportProblem {
  /**
   * `layout`: a line is misplaced or invalid. `order`: an event is missing, moved or repeated. `chain`: the
   * first item that does not match its hash. `log`: the first event of the log that does not match Temporal's
   * events. `cutOff`: the file ends too early. `head`: the last hash is not the expected one.
   */
  readonly kind: 'layout' | 'order' | 'chain' | 'log' | 'cutOff' | 'head';
  /** Line of the file, from 1. */
  readonly line: number;
  readonly runId?: string;
  /** Temporal's event id, if the problem is in one of Temporal's events. */
  readonly eventId?: number;
  /** Number of the event in the log, if the problem is there. */
  readonly number?: number;
  /** Description on one line. */
  readonly message: string;
}

/** Result of a check. */
export interface ExportCheck {
  /** True if there are no problems. */
  readonly intact: boolean;
  /** The first 20 problems, in the order of the file. */
  readonly problems: readonly ExportProblem[];
  /** Undefined if the header cannot be read. */
  readonly header: ExportHeader | undefined;
  /** Number of Temporal's events. */
  readonly events: number;
  /** Number of events in the log. */
  readonly logged: number;
  /** Last hash of the chain, in hex. */
  readonly head: string;
  /**
   * Number of events whose payloads cannot be decoded here. If there are any, the log is not compared with
   * the events.
   */
  readonly undecoded: number;
}

export interface ExportCheckOptions {
  /** The hash that the export returned. */
  readonly head?: string;
  /** Decodes the payloads. Default: Temporal's own converter, with `CADRE_ENCRYPTION_KEYS`. */
  readonly converter?: LoadedDataConverter;
  /** Namespace for the context of codecs. Default: `default`. */
  readonly namespace?: string;
}

const PROBLEMS_MAXIMUM = 20;

/**
 * Checks the export at `path`. `head` is the hash that the export returned. Throws HistoryFileInvalid if the
 * file is not an export or cannot be read.
 */
export async function checkExport(
  path: string,
  { head, ...decoding }: ExportCheckOptions = {},
): Promise<ExportCheck> {
  try {
    const reading = new ExportReader();
    for await (const line of fileLines(path)) {
      if (line.number === 1 && !isExportStart(line.text)) throw invalid(path, 'it is not an export of Cadre');
      reading.next(line);
    }
    if (reading.lines === 0) throw invalid(path, 'it is empty');
    const found = reading.finish(head);
    const { header: read, end } = reading;
    const compared = read === undefined ? NOT_COMPARED : await compareLog(path, read, end, decoding);
    const problems = [...found, ...compared.problems].sort((a, b) => a.line - b.line);
    const { header, events, logged } = reading;
    return {
      intact: problems.length === 0,
      problems: problems.slice(0, PROBLEMS_MAXIMUM),
      header,
      events,
      logged,
      head: reading.head,
      undecoded: compared.undecoded,
    };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (error instanceof CadreError || code === undefined) throw error;
    throw invalid(path, code === 'ENOENT' ? 'there is no such file' : message, error);
  }
}

function invalid(path: string, why: string, cause?: unknown): CadreError {
  return new CadreError('HistoryFileInvalid', `Cannot check ${path}: ${why}`, { cause });
}

/** Position of an item in the file. */
interface Item {
  readonly line: number;
  readonly runId?: string;
  readonly eventId?: number;
  readonly number?: number;
}

/** Reads the file once, and checks its layout, order and chain. */
class ExportReader {
  header: ExportHeader | undefined;
  events = 0;
  logged = 0;
  lines = 0;
  private readonly parser = new ExportParser();
  private chain = new HashChain('');
  private readonly problems: ExportProblem[] = [];
  /** Computed hashes. The first one is for the header, as in the file. */
  private readonly computed: string[] = [];
  private readonly items: Item[] = [];
  private readonly runs: string[] = [];
  private lastId = 0;
  private statedCount = 0;
  /** The first hash in the file that differs from the computed one. */
  private mismatch: { readonly index: number; readonly line: number } | undefined;
  private statedHead: { readonly hash: string; readonly line: number } | undefined;

  get head(): string {
    return this.chain.head;
  }

  get end(): ExportEnd {
    return this.parser.end;
  }

  next({ number, text, garbled, ended }: FileLine): void {
    this.lines = number;
    if (garbled) this.problem('layout', { line: number }, 'the line is not valid UTF-8');
    for (const part of this.parser.next(text)) this.part(part, number, text);
    if (!ended && this.parser.end === 'complete') {
      this.problem('layout', { line: number }, 'the line feed at its end is missing');
    }
  }

  private part(part: ExportPart, line: number, text: string): void {
    switch (part.kind) {
      case 'misplaced':
        this.problem('layout', { line }, part.message);
        return;
      case 'header':
        this.header = part.header;
        // Hash the header as it is in the file, to detect any changed byte.
        this.chain = new HashChain(text.slice('{"cadre":'.length, -1));
        this.link(this.chain.head, { line });
        return;
      case 'run':
        this.runs.push(part.runId);
        this.lastId = 0;
        return;
      case 'begin':
        if (part.section === 'log') this.lastId = 0;
        return;
      case 'event':
        this.event(part, line);
        return;
      case 'log':
        this.log(part, line);
        return;
      case 'hash':
        this.hash(part.text, line);
        return;
      default:
        this.statedHead = { hash: part.hash, line };
    }
  }

  private event({ runId, text }: ExportPart & { kind: 'event' }, line: number): void {
    this.events += 1;
    const eventId = numberIn(text, 'eventId');
    const item = { line, runId, ...omitUndefined({ eventId }) };
    this.inOrder(eventId, item, `event ${eventId} of run ${runId}`);
    this.link(this.chain.add({ kind: 'event', runId, text }), item);
  }

  private log({ text }: ExportPart & { kind: 'log' }, line: number): void {
    this.logged += 1;
    const number = numberIn(text, 'number');
    const item = { line, ...omitUndefined({ number }) };
    this.inOrder(number, item, `event ${number} of the log`);
    this.link(this.chain.add({ kind: 'log', text }), item);
  }

  /** Checks that event ids count from 1 in each run, and that numbers count from 1 in the log. */
  private inOrder(id: number | undefined, item: Item, words: string): void {
    if (id === undefined) this.problem('layout', item, 'the line is not an event in JSON');
    else if (id !== this.lastId + 1) {
      this.problem('order', item, `expected event ${this.lastId + 1}, found ${words}`);
    }
    this.lastId = id ?? this.lastId + 1;
  }

  private link(hash: string, item: Item): void {
    this.computed.push(hash);
    this.items.push(item);
  }

  private hash(text: string, line: number): void {
    const index = this.statedCount;
    this.statedCount += 1;
    if (text !== JSON.stringify(this.computed[index] ?? '')) this.mismatch ??= { index, line };
  }

  /** Returns the problems after the last line of the file. */
  finish(head: string | undefined): readonly ExportProblem[] {
    const { end } = this.parser;
    if (end !== 'complete') this.problem('cutOff', { line: this.lines }, CUT_OFF[end]);
    if (this.header !== undefined && end !== 'noExport') this.checkRuns(this.header);
    if (end === 'complete') this.checkChain();
    if (head !== undefined && head !== this.head) {
      const why = `the head of this file is ${this.head}, not the expected ${head}`;
      this.problem('head', { line: this.statedHead?.line ?? this.lines }, why);
    }
    return this.problems;
  }

  private checkRuns({ runs }: ExportHeader): void {
    if (this.parser.end === 'cutInEvents') return;
    if (runs.length === this.runs.length && runs.every((run, index) => run === this.runs[index])) return;
    const why = `the header lists the runs ${runs.join(', ')}, but the file has ${this.runs.join(', ')}`;
    this.problem('layout', { line: 1 }, why);
  }

  private checkChain(): void {
    const { mismatch, computed, items, statedCount, statedHead } = this;
    if (statedHead?.hash === this.head) {
      // The items match the head, so only the chain was changed.
      const line = mismatch?.line ?? statedHead.line;
      if (mismatch !== undefined || statedCount !== computed.length) {
        this.problem('chain', { line }, 'the hash chain was changed here; the events are unchanged');
      }
      return;
    }
    const item = items[mismatch?.index ?? statedCount];
    if (item !== undefined) {
      const what = item.line === 1 ? 'header' : 'line';
      this.problem('chain', item, `this ${what} does not match its hash: it was changed after the export`);
    } else if (statedCount > computed.length) {
      const gone = statedCount - computed.length;
      this.problem('chain', items.at(-1) ?? { line: 1 }, `items are missing after this line: ${gone}`);
    } else
      this.problem(
        'chain',
        { line: statedHead?.line ?? this.lines },
        'the head is not the last hash of the chain',
      );
  }

  private problem(kind: ExportProblem['kind'], item: Item, message: string): void {
    if (this.problems.length < PROBLEMS_MAXIMUM) this.problems.push({ kind, ...item, message });
  }
}

const CUT_OFF: Readonly<Record<Exclude<ExportEnd, 'complete'>, string>> = {
  noExport: 'the file ends here, within its header',
  cutInEvents: 'the file ends here, within the events',
  cutAfterEvents: 'the file ends here: it has all events, but the log or the hash chain is incomplete',
};

function numberIn(text: string, field: string): number | undefined {
  const value = parseJson(text);
  const number = isRecord(value) ? Number(value[field] ?? NaN) : NaN;
  return Number.isSafeInteger(number) ? number : undefined;
}

/** Projects the events of a file, and compares the result with the log in the file. */
async function compareLog(
  path: string,
  { workflowId, workflowType }: ExportHeader,
  end: ExportEnd,
  { converter = converterFor({}), namespace = 'default' }: ExportCheckOptions,
): Promise<{ problems: readonly ExportProblem[]; undecoded: number }> {
  const projection = logProjection(workflowType);
  const log = partsOf(path, 'log');
  const contexts = new SerializationContexts(namespace, workflowId);
  let problem: ExportProblem | undefined;
  let undecoded = 0;
  let last = 0;
  try {
    for await (const { part, line } of partsOf(path, 'event')) {
      if (problem !== undefined && undecoded > 0) break;
      const run = { workflowId, runId: part.runId, contexts };
      // The hashes can be checked without a key.
      const facts = await factsOfJson(converter, parseJson(part.text), run).catch(() => undefined);
      if (facts === undefined) undecoded += 1;
      for (const fact of facts ?? []) {
        for (const event of projection?.next(fact) ?? []) {
          if (problem !== undefined) continue;
          const { value: logged } = await log.next();
          const { number } = event;
          last = logged?.line ?? line;
          if (logged === undefined) {
            if (end === 'complete') problem = logProblem(last, number, 'it is missing in the log');
          } else if (!isSame(event, logged.part.text)) {
            problem = logProblem(last, number, "it does not match Temporal's events");
          }
        }
      }
    }
    const { value: more } = await log.next();
    if (more !== undefined) problem ??= logProblem(more.line, undefined, "it is not in Temporal's events");
    // An event that cannot be decoded may explain the difference.
    return { problems: problem === undefined || undecoded > 0 ? [] : [problem], undecoded };
  } finally {
    await log.return(undefined);
  }
}

const NOT_COMPARED = { problems: [], undecoded: 0 };

function logProblem(line: number, number: number | undefined, why: string): ExportProblem {
  const what = number === undefined ? 'an event of the log' : `event ${number} of the log`;
  return { kind: 'log', line, ...omitUndefined({ number }), message: `${what}: ${why}` };
}

/** Returns true if `text` is `event` as JSON, with its fields in any order. */
function isSame(event: LoggedTaskEvent, text: string): boolean {
  const projected = JSON.stringify(event);
  if (projected === text) return true;
  const logged = canonicalJson(parseJson(text));
  // Earlier versions logged an approval without its time.
  const forms = event.type === 'approvalAnswered' ? [event, { ...event, at: undefined }] : [event];
  return forms.some((form) => canonicalJson(parseJson(JSON.stringify(form))) === logged);
}

/** Yields the items of one kind in the order of the file. */
async function* partsOf<Kind extends 'event' | 'log'>(
  path: string,
  kind: Kind,
): AsyncGenerator<{ part: ExportPart & { kind: Kind }; line: number }, undefined> {
  const parser = new ExportParser();
  for await (const { number, text } of fileLines(path)) {
    for (const part of parser.next(text)) {
      if (part.kind === kind) yield { part: part as ExportPart & { kind: Kind }, line: number };
    }
    if (kind === 'event' && parser.end === 'cutAfterEvents') return undefined;
  }
  return undefined;
}
