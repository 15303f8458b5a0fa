/**
 * Merges the log of a task with its stream.
 *
 * 1. A line waits until the log shows that its activity was scheduled.
 * 2. An event that may end an activity waits until the lines in the store have been read.
 * 3. A reader with a cursor reads everything before it again, silently, to learn what its caller has received. If
 *    these lines are lost, it starts again and sends a `reset` for each step.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isUnreadable } from '../../core/errors/key-failure';
import { parseEntry } from '../../core/streams/entry';
import type { TaskEventType } from '../../core/event-log/event';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import type { ArtifactStore } from '../../storage/artifact-store';
import { openStreams } from '../../storage/streams/open-streams';
import { streamName } from '../../storage/streams/stream-name';
import { type Cursor, addToChecksum, formatCursor, invalidCursor, parseCursor } from './cursor';
import { LineSource } from './line-source';
import { type SourcedPart, TaskOutput } from './task-output';

export interface OutputSource {
  readonly namespace: string;
  readonly id: string;
  readonly artifacts: ArtifactStore;
  /** Yields the events of the task until it ends. */
  readonly events: (signal: AbortSignal) => AsyncIterable<LoggedTaskEvent>;
}

/** A part, or an event after the parts that it has produced. */
export type OutputItem =
  | { readonly kind: 'part'; readonly part: SourcedPart; readonly cursor: string }
  | { readonly kind: 'event'; readonly event: LoggedTaskEvent; readonly canStop: boolean };

export interface OutputOptions {
  readonly from?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** False: read the lines of the store only once. */
  readonly follow?: boolean | undefined;
  /** True: continue without the recorded parts if the artifact store fails. */
  readonly tolerant?: boolean;
  /** True: yield items in place of text and tool parts, and the details of questions. */
  readonly isChat?: boolean;
}

/** Events that follow no output of an attempt. */
const STARTING: ReadonlySet<TaskEventType> = new Set([
  'taskStarted',
  'taskResumed',
  'pinned',
  'planRequested',
  'stepAdded',
  'stepScheduled',
  'ballotRequested',
  'compensationScheduled',
  'aggregateRequested',
  'questionAnswered',
]);

function followsNoOutput(event: LoggedTaskEvent): boolean {
  if (event.type === 'planned') return event.by === 'caller';
  return event.type === 'aggregated' ? event.by === 'leader' : STARTING.has(event.type);
}

/** Yields the output of a task until it ends or `signal` aborts. Throws InputInvalid and the errors of `events`. */
export async function* readOutput(source: OutputSource, options: OutputOptions): AsyncGenerator<OutputItem> {
  const from = options.from === undefined ? undefined : parseCursor(source.id, options.from);
  const store = openStreams(source.artifacts);
  const ended = new AbortController();
  const signal = AbortSignal.any([ended.signal, ...(options.signal ? [options.signal] : [])]);
  try {
    const lines = new LineSource(store, streamName(source.namespace, source.id), signal);
    for await (const item of new OutputReader(source, lines, signal, options).read(from)) {
      if (signal.aborted) return;
      yield item;
    }
  } finally {
    ended.abort();
    await store.close();
  }
}

class OutputReader {
  private readonly output: TaskOutput;
  /** Received events. Those that have been used are cleared. */
  private readonly events: (LoggedTaskEvent | undefined)[] = [];
  private logEnd: { readonly error?: unknown } | undefined;
  private linesEnd: { readonly error: unknown } | undefined;
  private readonly used = { events: 0, lines: 0, checksum: 0 };
  /** Number of events that had been received when the store was last read to its end. */
  private caughtUp = 0;
  private seen = 0;
  private readonly resetSteps = new Set<string>();
  private wake = (): void => undefined;

  constructor(
    private readonly source: OutputSource,
    private readonly lines: LineSource,
    private readonly signal: AbortSignal,
    private readonly options: OutputOptions,
  ) {
    this.output = new TaskOutput(source.artifacts, options.isChat);
  }

  async *read(from: Cursor | undefined): AsyncGenerator<OutputItem> {
    void this.receiveEvents();
    if (from !== undefined) yield* await this.resume(from);
    if (this.options.follow === false) await this.catchUp();
    else void this.receiveLines();
    while (!this.signal.aborted) {
      const event = this.events[this.used.events];
      if (this.isLineNext(event)) yield* this.useLine();
      else if (event !== undefined && (followsNoOutput(event) || this.used.events < this.caughtUp))
        yield* await this.useEvent(event);
      else if (event !== undefined) await this.catchUp();
      else if (!(await this.waitForMore())) return;
    }
  }

  /** Restores the state at `cursor`. Returns the remaining items of its event or line. */
  private async resume(cursor: Cursor): Promise<OutputItem[]> {
    const first = await this.nextEvent();
    if (first === undefined) return [];
    if (Math.trunc(first.time) !== cursor.startedAt) throw invalidCursor(this.source.id, this.options.from);
    await this.catchUp();
    const lines = this.lines.peek(cursor.lines);
    const isEvent = cursor.source === 'event';
    if (lines.length < cursor.lines || lines.reduce(addToChecksum, 0) !== cursor.checksum) {
      this.seen = Math.max(cursor.seen, cursor.events - (isEvent && cursor.remaining > 0 ? 1 : 0));
      return [];
    }
    this.seen = cursor.seen;
    const before = { events: cursor.events - (isEvent ? 1 : 0), lines: cursor.lines - (isEvent ? 0 : 1) };
    while (this.used.events < before.events) {
      const event = await this.nextEvent();
      if (event === undefined) return [];
      if (this.used.lines < before.lines && this.isLineNext(event)) this.useLine();
      else await this.useEvent(event);
    }
    while (this.used.lines < before.lines) this.useLine();
    const event = isEvent ? await this.nextEvent() : undefined;
    if (isEvent && event === undefined) return [];
    const items = event === undefined ? this.useLine() : await this.useEvent(event);
    return items.slice(Math.max(0, items.length - cursor.remaining - (isEvent ? 1 : 0)));
  }

  /** Waits for an event that a cursor refers to. Returns undefined if the signal has aborted. */
  private async nextEvent(): Promise<LoggedTaskEvent | undefined> {
    while (this.events[this.used.events] === undefined) {
      const isOpen = await this.waitForMore();
      if (this.signal.aborted) return undefined;
      if (!isOpen) throw invalidCursor(this.source.id, this.options.from);
    }
    return this.events[this.used.events];
  }

  private isLineNext(event: LoggedTaskEvent | undefined): boolean {
    const line = this.lines.next;
    if (line === undefined || this.used.events === 0) return false;
    const entry = parseEntry(line);
    if (entry === undefined) return true;
    if (entry.scheduled > this.output.time) return false;
    if (event !== undefined && event.time > this.output.time) return true;
    // The events that plan and schedule a step may have the same time, and they arrive one by one.
    const isPlanned = entry.kind !== 'act' || this.output.hasStep(entry.step);
    if (event === undefined) return isPlanned || entry.scheduled < this.output.time;
    return isPlanned && !STARTING.has(event.type);
  }

  private useLine(): OutputItem[] {
    const line = this.lines.next ?? '';
    this.lines.take();
    this.used.lines += 1;
    this.used.checksum = addToChecksum(this.used.checksum, line);
    return this.itemsOf(this.output.addLine(line), 'line');
  }

  private async useEvent(event: LoggedTaskEvent): Promise<OutputItem[]> {
    this.events[this.used.events] = undefined;
    this.used.events += 1;
    const parts = await this.output.addEvent(event).catch((error: unknown) => {
      if (this.options.tolerant === true && !isUnreadable(error)) return [];
      throw error;
    });
    return [...this.itemsOf(parts, 'event'), { kind: 'event', event, canStop: this.output.canStop }];
  }

  private itemsOf(parts: SourcedPart[], source: Cursor['source']): OutputItem[] {
    const place = { ...this.used, startedAt: this.output.startedAt, source, seen: this.seen };
    const all = this.seen === 0 ? parts : parts.flatMap((part) => this.afterRestart(part));
    return all.map((part, index) => {
      const cursor = formatCursor(this.source.id, { ...place, remaining: all.length - 1 - index });
      return { kind: 'part', part, cursor };
    });
  }

  /** Resets the output of each earlier step, and leaves out the states and questions that the caller has. */
  private afterRestart(part: SourcedPart): SourcedPart[] {
    const isOld = this.used.events <= this.seen;
    const isFromLog = part.body.type === 'step' || part.body.type === 'question';
    const needsReset = !this.resetSteps.has(part.step) && (isOld || !isFromLog);
    this.resetSteps.add(part.step);
    const reset: SourcedPart[] = needsReset ? [{ ...part, body: { type: 'reset' } }] : [];
    return isOld && isFromLog ? reset : [...reset, part];
  }

  private async catchUp(): Promise<void> {
    // The events of one response arrive one by one, and share one read.
    await nextTurn();
    this.caughtUp = this.events.length;
    await this.lines.catchUp();
  }

  /** Returns false if the log has ended. Throws its error, or that of the lines. */
  private async waitForMore(): Promise<boolean> {
    if (this.linesEnd !== undefined) throw this.linesEnd.error;
    if (this.logEnd !== undefined && 'error' in this.logEnd) throw this.logEnd.error;
    if (this.logEnd !== undefined) return false;
    await new Promise<void>((resolve) => {
      this.wake = resolve;
    });
    return true;
  }

  private async receiveLines(): Promise<void> {
    try {
      await this.lines.follow(() => this.wake());
    } catch (error) {
      this.linesEnd = { error };
      this.wake();
    }
  }

  private async receiveEvents(): Promise<void> {
    try {
      for await (const event of this.source.events(this.signal)) {
        this.events.push(event);
        this.wake();
      }
      this.logEnd = {};
    } catch (error) {
      this.logEnd = this.signal.aborted ? {} : { error };
    }
    this.wake();
  }
}
