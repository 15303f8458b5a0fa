/**
 * The format of the file that `cadre export` writes. It is one JSON document with one item per line. A reader
 * can process it line by line, even if the file was truncated. `hash-chain.ts` computes the hashes.
 *
 *     {"cadre":{"format":1,…},
 *     "earlier":[
 *     {"runId":"…","events":[
 *     <event>,
 *     <event>
 *     ]}
 *     ],
 *     "events":[
 *     <events of the last run>
 *     ],
 *     "log":[
 *     <our events>
 *     ],
 *     "chain":[
 *     "<hash>",
 *     "<hash>"
 *     ],"head":"<hash>"}
 *
 * Temporal's tools read `events` and ignore the rest.
 */
import { assertNever, isRecord } from '../values/json';

export const EXPORT_FORMAT = 1;

/** The header of an export. */
export interface ExportHeader {
  /** Version of the format. */
  readonly format: typeof EXPORT_FORMAT;
  readonly workflowId: string;
  /** Workflow type, such as `task`, `saga`, `agent` or `breaker`. Empty if it could not be read. */
  readonly workflowType: string;
  /** Name of the cadre in the configuration used for the export. */
  readonly cadre: string;
  /** Time of the export, in ms since 1970, by the clock of the exporting machine. */
  readonly exportedAt: number;
  /** Ids of the exported runs, oldest first. */
  readonly runs: readonly string[];
}

/** The content of a line in an export. */
export type ExportPart =
  | { readonly kind: 'header'; readonly header: ExportHeader }
  /** A Temporal event of a run, in Temporal's JSON format. */
  | { readonly kind: 'event'; readonly runId: string; readonly text: string }
  /** An event of the log, as JSON. */
  | { readonly kind: 'log'; readonly text: string }
  /** A hash of the chain, as JSON. */
  | { readonly kind: 'hash'; readonly text: string }
  | { readonly kind: 'head'; readonly hash: string }
  | { readonly kind: 'run'; readonly runId: string }
  | { readonly kind: 'begin'; readonly section: Section }
  | { readonly kind: 'misplaced'; readonly message: string };

export type Section = 'earlier' | 'events' | 'log' | 'chain';
const SECTIONS: readonly Section[] = ['earlier', 'events', 'log', 'chain'];

/**
 * The reader's position in the file: before the header, between sections, in a section, in an earlier run, or
 * at the end.
 */
type Place =
  | { readonly kind: 'start' }
  | { readonly kind: 'before'; readonly section: Section }
  | { readonly kind: 'in'; readonly section: Section }
  | { readonly kind: 'run'; readonly runId: string }
  | { readonly kind: 'end' };

/** How much of a file there is: all of it, no export, or an export truncated within or after the events. */
export type ExportEnd = 'complete' | 'noExport' | 'cutInEvents' | 'cutAfterEvents';

/** Returns true for the first line of an export. */
export function isExportStart(line: string): boolean {
  return line.startsWith('{"cadre":{"format":');
}

/** Returns true for the last line of an export. */
export function isExportEnd(line: string): boolean {
  return END.test(line);
}

const RUN = /^\{"runId":"([^"\\]*)","events":\[$/;
const END = /^\],"head":"([0-9a-f]{64})"\}$/;
const HEADER = /^(\{"cadre":(\{.*\})),$/;

/**
 * Parses an export line by line. It never throws: a line in the wrong place is reported, and parsing
 * continues.
 */
export class ExportParser {
  private place: Place = { kind: 'start' };
  private lastRun = '';
  /** Whether the previous item ended with a comma. Undefined if there was no item. */
  private comma: boolean | undefined;

  /** How much of the file has been read. */
  get end(): ExportEnd {
    switch (this.place.kind) {
      case 'end':
        return 'complete';
      case 'start':
        return 'noExport';
      case 'run':
        return 'cutInEvents';
      case 'before':
      case 'in':
        return ['earlier', 'events'].includes(this.place.section) ? 'cutInEvents' : 'cutAfterEvents';
      default:
        return assertNever(this.place);
    }
  }

  /** Returns the parts in `line`, which must not include its line feed. */
  next(line: string): ExportPart[] {
    return this.layout(line) ?? this.item(line);
  }

  /** Parses a line that belongs to the layout. Returns undefined for an item. */
  private layout(line: string): ExportPart[] | undefined {
    if (this.place.kind === 'start') return this.header(line);
    const run = RUN.exec(line);
    if (run !== null) return this.beginRun(run[1] ?? '');
    const section = SECTIONS.find((name) => line === `"${name}":[`);
    if (section !== undefined) return this.beginSection(section);
    if (line === ']}' || line === ']},') return this.endRun(line.endsWith(','));
    if (line === '],') return this.endSection();
    const end = END.exec(line);
    if (end !== null) return this.finish(end[1] ?? '');
    return undefined;
  }

  private header(line: string): ExportPart[] {
    this.place = { kind: 'before', section: 'earlier' };
    const header = readHeader(HEADER.exec(line)?.[2]);
    if (header === undefined) return [misplaced('expected the header of an export')];
    this.lastRun = header.runs.at(-1) ?? '';
    return [{ kind: 'header', header }];
  }

  private beginRun(runId: string): ExportPart[] {
    const { place, comma } = this;
    const inPlace = place.kind === 'in' && place.section === 'earlier';
    this.move({ kind: 'run', runId });
    const found: ExportPart[] = [{ kind: 'run', runId }];
    if (!inPlace) return [misplaced('a run starts in the wrong place'), ...found];
    return comma === false ? [misplaced('no comma before it'), ...found] : found;
  }

  private beginSection(section: Section): ExportPart[] {
    const { place } = this;
    const inPlace = place.kind === 'before' && place.section === section;
    this.move({ kind: 'in', section });
    const found: ExportPart[] = [{ kind: 'begin', section }];
    if (section === 'events') found.push({ kind: 'run', runId: this.lastRun });
    return inPlace ? found : [misplaced(`"${section}" is in the wrong place`), ...found];
  }

  private endRun(comma: boolean): ExportPart[] {
    const problems = this.endOfItems(this.place.kind === 'run');
    this.move({ kind: 'in', section: 'earlier' });
    this.comma = comma;
    return problems;
  }

  private endSection(): ExportPart[] {
    const { place } = this;
    const after = place.kind === 'in' ? SECTIONS[SECTIONS.indexOf(place.section) + 1] : undefined;
    const problems = this.endOfItems(after !== undefined);
    if (after !== undefined) this.move({ kind: 'before', section: after });
    return problems;
  }

  private finish(hash: string): ExportPart[] {
    const { place } = this;
    const problems = this.endOfItems(place.kind === 'in' && place.section === 'chain');
    this.move({ kind: 'end' });
    return [...problems, { kind: 'head', hash }];
  }

  private endOfItems(inPlace: boolean): ExportPart[] {
    if (!inPlace) return [misplaced('a list ends in the wrong place')];
    return this.comma === true ? [misplaced('a comma before the end of a list')] : [];
  }

  private item(line: string): ExportPart[] {
    const { place } = this;
    const part = partOf(place, line.endsWith(',') ? line.slice(0, -1) : line, this.lastRun);
    if (part === undefined) return [misplaced(line === '' ? 'an empty line' : 'an unexpected line')];
    const before = this.comma;
    this.comma = line.endsWith(',');
    return before === false ? [misplaced('no comma before it'), part] : [part];
  }

  private move(place: Place): void {
    this.place = place;
    this.comma = undefined;
  }
}

function partOf(place: Place, text: string, lastRun: string): ExportPart | undefined {
  if (place.kind === 'run') return { kind: 'event', runId: place.runId, text };
  if (place.kind !== 'in') return undefined;
  switch (place.section) {
    case 'earlier':
      return undefined;
    case 'events':
      return { kind: 'event', runId: lastRun, text };
    case 'log':
      return { kind: 'log', text };
    case 'chain':
      return { kind: 'hash', text };
    default:
      return assertNever(place.section);
  }
}

function misplaced(message: string): ExportPart {
  return { kind: 'misplaced', message };
}

function readHeader(text: string | undefined): ExportHeader | undefined {
  if (text === undefined) return undefined;
  try {
    return asHeader(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** Returns `value` if it is a valid header, otherwise undefined. */
export function asHeader(value: unknown): ExportHeader | undefined {
  if (!isRecord(value)) return undefined;
  const { format, workflowId, workflowType, cadre, exportedAt, runs } = value;
  const ours =
    format === EXPORT_FORMAT &&
    [workflowId, workflowType, cadre].every((field) => typeof field === 'string') &&
    typeof exportedAt === 'number' &&
    Array.isArray(runs) &&
    runs.every((run) => typeof run === 'string');
  return ours ? (value as unknown as ExportHeader) : undefined;
}

/**
 * Writes the lines of an export. Call the methods in the order of the file: header, runs with their events,
 * log, chain, head.
 */
export class ExportLines {
  /** The last item. It is held back until it is known whether a comma must follow. */
  private held: string | undefined;

  header(header: ExportHeader): string[] {
    return [`{"cadre":${JSON.stringify(header)},`, '"earlier":['];
  }

  /** Starts a run that is not the last one. */
  beginRun(runId: string): string[] {
    return [...this.flush(','), `{"runId":${JSON.stringify(runId)},"events":[`];
  }

  endRun(): string[] {
    const lines = this.flush('');
    this.held = ']}';
    return lines;
  }

  /** Ends the current list and starts the next section. */
  begin(section: Exclude<Section, 'earlier'>): string[] {
    return [...this.flush(''), '],', `"${section}":[`];
  }

  /** `text`: the item's JSON on one line. */
  item(text: string): string[] {
    const lines = this.flush(',');
    this.held = text;
    return lines;
  }

  end(head: string): string[] {
    return [...this.flush(''), `],"head":"${head}"}`];
  }

  private flush(after: string): string[] {
    if (this.held === undefined) return [];
    const line = `${this.held}${after}`;
    this.held = undefined;
    return [line];
  }
}
