/** Writes the live output of one attempt. No method throws, and only `end` waits for the store. */
import { randomBytes } from 'node:crypto';
import type { StreamEntry, StreamItem, StreamMark, TextKind, ToolOutcome } from '../core/streams/entry';
import { type AnswerContent, answerItems, resultItem } from '../core/streams/items';
import type { AgentContext } from './agent-context';
import type { PartWriters } from './part-writers';
import { pause } from '../util/waiting';

/** Number of unsent characters from which further output is dropped. */
const BUFFER_MAXIMUM = 4 * 1024 * 1024;
const RETRY_INTERVAL = 500;

/**
 * Key of the writer on the function `stream`, which stays the same in copies of a context. The symbol is global,
 * because the agents and the worker may load different copies of Cadre.
 */
const WRITER = Symbol.for('cadre.partWriter');

/** Returns the writer of an attempt. Undefined if its output is not stored, as in a batch. */
export function partWriterOf({ stream }: Pick<AgentContext, 'stream'>): PartWriter | undefined {
  return (stream as { readonly [WRITER]?: PartWriter })[WRITER];
}

export class PartWriter {
  /** Implements `context.stream`. */
  readonly stream = (text: unknown): void => this.piece('output', (this.outputId ??= newId()), String(text));
  private outputId: string | undefined;
  /** Characters so far, by type and id. */
  private readonly lengths = new Map<string, number>();
  /** Id of the answer for each tool call without a result. */
  private readonly openCalls = new Map<string, string>();
  private items: StreamItem[] = [];
  private unsent: string[] = [];
  private buffered = 0;
  private sending: Promise<void> | undefined;
  private ended: AbortController | undefined;
  private hasEnded = false;

  constructor(
    private readonly store: PartWriters,
    private readonly name: () => string,
    private readonly source: Omit<StreamEntry, 'time' | 'items'>,
  ) {
    Object.defineProperty(this.stream, WRITER, { value: this });
  }

  /** Returns the mark for a model call that is about to be sent. */
  newAnswer(): StreamMark {
    return { id: newId(), scheduled: this.source.scheduled };
  }

  piece(type: TextKind | 'output', id: string, text: string): void {
    if (text === '') return;
    const at = this.lengths.get(type + id) ?? 0;
    this.lengths.set(type + id, at + text.length);
    if (!this.reserve(text.length)) return;
    const last = this.items.at(-1);
    if (last?.type === type && last.id === id && last.at + last.text.length === at)
      this.items[this.items.length - 1] = { ...last, text: last.text + text };
    else this.push({ type, id, at, text });
  }

  discard(id: string): void {
    if (this.lengths.has(`text${id}`) || this.lengths.has(`reasoning${id}`))
      this.add({ type: 'discard', id });
  }

  /** Writes a recorded answer. */
  answer(id: string, content: readonly AnswerContent[]): void {
    const items = answerItems(id, content);
    for (const { toolCallId } of items[0].calls) this.openCalls.set(toolCallId, id);
    for (const item of items) this.add(item);
  }

  /** Returns the mark for the record of a tool call. Undefined unless a streamed answer waits for its result. */
  markOf(toolCallId: string): StreamMark | undefined {
    const id = this.openCalls.get(toolCallId);
    return id === undefined ? undefined : { id, scheduled: this.source.scheduled, toolCallId };
  }

  toolResult(toolCallId: string, outcome: ToolOutcome): void {
    const id = this.openCalls.get(toolCallId);
    this.openCalls.delete(toolCallId);
    if (id !== undefined) this.add(resultItem(id, toolCallId, outcome));
  }

  /** Sends the rest at once. Later output is ignored. */
  async end(): Promise<void> {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.ended?.abort();
    if (this.sending !== undefined) await this.store.waitFor(this.sending);
  }

  private add(item: StreamItem): void {
    if (this.reserve(JSON.stringify(item).length)) this.push(item);
  }

  private reserve(characters: number): boolean {
    if (this.hasEnded || this.buffered > BUFFER_MAXIMUM) return false;
    this.buffered += characters;
    return true;
  }

  private push(item: StreamItem): void {
    this.items.push(item);
    this.sending ??= Promise.resolve().then(() => this.send());
  }

  private async send(): Promise<void> {
    const { signal } = (this.ended ??= new AbortController());
    while (this.items.length > 0 || this.unsent.length > 0) {
      const { items, buffered, hasEnded } = this;
      const began = performance.now();
      this.items = [];
      if (items.length > 0)
        this.unsent.push(JSON.stringify({ ...this.source, time: Date.now(), items } satisfies StreamEntry));
      const isStored = await this.store.append(this.name(), this.unsent);
      if (isStored || hasEnded) {
        this.unsent = [];
        this.buffered -= buffered;
      }
      const wait = isStored ? began + this.store.interval - performance.now() : RETRY_INTERVAL;
      if (wait > 0 && !this.hasEnded) await pause(Math.ceil(wait), signal);
    }
    this.sending = undefined;
  }
}

function newId(): string {
  return randomBytes(8).toString('hex');
}
