/** Writes the live output of one attempt. Only an invalid data part throws, and only `end` waits for the store. */
import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { omitUndefined } from '../../core/values/omit-undefined';
import {
  type DataItem,
  type PieceItem,
  type StreamEntry,
  type StreamItem,
  type StreamMark,
  type ToolOutcome,
} from '../../core/streams/entry';
import { type AnswerContent, answerItems, limitValue, resultItem } from '../../core/streams/items';
import type { UiPart } from '../../core/streams/ui-part';
import type { StoredGroup } from '../../core/thread/finish-answer';
import { ChatOutput } from './chat-output';
import { PartScope, isPart } from './part-scope';
import type { AgentContext } from '../agent-context';
import type { PartWriters } from './part-writers';
import type { WriteRounds } from './write-rounds';
import { pause } from '../../util/waiting';

/** Number of unsent characters from which further output is dropped. */
const BUFFER_MAXIMUM = 4 * 1024 * 1024;
/** An answer in a chat may have generated files. */
const CHAT_BUFFER_MAXIMUM = 32 * 1024 * 1024;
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

/** The live output of one tool call. */
export interface ToolOutput {
  /** The tool's `context.stream`. */
  readonly stream: AgentContext['stream'];
  /** Returns the data parts to record with the tool's result. */
  readonly readData: () => Pick<StreamMark, 'data'>;
}

/** A version of a data part. `index` is its place among the unsent items, if an update may replace it. */
interface Version {
  readonly item: DataItem;
  readonly length: number;
  readonly index: number | undefined;
}

export class PartWriter {
  /** Present after a call of {@link onLaterOutput}. Call it when the agent has returned. */
  reportLaterOutput: (() => Promise<void>) | undefined;
  /** Implements `context.stream`. */
  readonly stream: AgentContext['stream'];
  private outputId: string | undefined;
  /** Number of answers, tool calls and other parts so far. */
  private shown = 0;
  /** Characters so far, by type and id. */
  private readonly lengths = new Map<string, number>();
  /** Ids of the answers of which a piece was written. */
  private readonly begun = new Set<string>();
  /** The answer of each tool call without a result. */
  private readonly openCalls = new Map<string, Pick<StreamMark, 'id' | 'isHeld'>>();
  private items: StreamItem[] = [];
  /** The last version of each data part with an id, by type and id. `items` may have it. */
  private readonly versions = new Map<string, Version>();
  /** True if `items` must not wait for a round: a part begins or ends, or a chat's page would change. */
  private isUrgent = false;
  /** Ends the wait for a round. */
  private release: (() => void) | undefined;
  private writtenAt = 0;
  private unsent: string[] = [];
  private buffered = 0;
  private sending: Promise<void> | undefined;
  private ended: AbortController | undefined;
  private hasEnded = false;
  private readonly output: ChatOutput | undefined;

  /** `isChat`: true in a turn, whose page also needs the order of parts, streamed inputs and large outputs. */
  constructor(
    private readonly store: PartWriters,
    private readonly name: () => string,
    private readonly source: Omit<StreamEntry, 'time' | 'items'>,
    readonly isChat = false,
  ) {
    this.stream = this.makeStream(new PartScope(source.step));
    this.output = isChat ? new ChatOutput(source.step) : undefined;
  }

  /** True if the step has shown one text of a model and nothing else. */
  get isOneText(): boolean {
    return this.shown === 1 && this.source.attempt === 1 && this.source.retry === 1;
  }

  /** Returns the parts that this attempt has shown in a chat. Undefined if they are large, or if an answer was held. */
  toGroups(): StoredGroup[] | undefined {
    return this.output?.toGroups(this.items);
  }

  /** `report` runs before the step completes, if the agent shows more from now on. */
  onLaterOutput(report: () => Promise<void>): void {
    const { shown } = this;
    this.reportLaterOutput = async () => (this.shown > shown ? report() : undefined);
  }

  /** `name` identifies the call in all attempts of the step. */
  openTool(name: string, toolCallId: string): ToolOutput {
    const scope = new PartScope(`${this.source.step}/${name}`);
    return {
      stream: this.makeStream(scope, toolCallId),
      readData: () => (scope.kept.length === 0 ? {} : { data: scope.kept }),
    };
  }

  /** Returns the mark for a model call that is about to be sent. */
  newAnswer(): StreamMark {
    return { id: newId(), scheduled: this.source.scheduled };
  }

  piece(
    type: PieceItem['type'],
    id: string,
    text: string,
    place: Pick<PieceItem, 'slot' | 'isLast'> = {},
  ): void {
    const isLast = this.isChat && place.isLast;
    if (text === '' && !isLast) return;
    const at = this.lengths.get(type + id) ?? 0;
    this.lengths.set(type + id, at + text.length);
    this.begun.add(id);
    if (!this.reserve(text.length)) return;
    const item: PieceItem = { type, id, at, text, ...(this.isChat && place) };
    const last = this.items.at(-1);
    if (last?.type === type && last.id === id && last.slot === item.slot && last.at + last.text.length === at)
      this.items[this.items.length - 1] = { ...item, at: last.at, text: last.text + text };
    else this.items.push(item);
    this.schedule(at === 0 || isLast === true);
  }

  /** Adds or replaces a part of the answer `id` while it streams. */
  content(id: string, slot: string, part: UiPart): void {
    this.begun.add(id);
    this.add({ type: 'content', id, slot, part });
  }

  discard(id: string): void {
    if (this.begun.has(id)) this.add({ type: 'discard', id });
  }

  /** Takes back the text and the reasoning of a whole answer. */
  withdraw(id: string): void {
    this.add({ type: 'discard', id });
  }

  /** Writes a recorded answer. */
  answer(mark: Omit<StreamMark, 'scheduled'>, content: readonly AnswerContent[]): void {
    const { id, isHeld } = mark;
    if (isHeld) this.output?.discard();
    const items = answerItems(mark, content, this.isChat);
    this.shown += Math.max(1, items[0].parts?.length ?? 1);
    for (const { toolCallId } of items[0].calls)
      this.openCalls.set(toolCallId, { id, ...(isHeld && { isHeld }) });
    // A page already shows the parts of an answer that has streamed.
    const isShown = this.isChat && this.begun.has(id);
    if (!isHeld) for (const item of items) this.add(item, this.isChat && !isShown);
  }

  /** Returns the mark for the record of a tool call. Undefined unless a marked answer waits for its result. */
  markOf(toolCallId: string): StreamMark | undefined {
    const answer = this.openCalls.get(toolCallId);
    return answer && { ...answer, scheduled: this.source.scheduled, toolCallId };
  }

  /** Shows the parsed input of a running call, or a preliminary output. It never fills the buffer. */
  updateCall(toolCallId: string, field: 'input' | 'output', value: unknown): void {
    const { id = '', isHeld } = this.openCalls.get(toolCallId) ?? {};
    if (!this.isChat || isHeld || this.buffered > BUFFER_MAXIMUM) return;
    try {
      // A tool may change its object before the item is sent.
      const copy: unknown = JSON.parse(JSON.stringify(limitValue(value, true)));
      this.add({ type: 'update', id, toolCallId, [field]: copy }, false);
    } catch {
      // Only the last output of a tool must be JSON.
    }
  }

  /** `data`: the recorded parts of the call. The attempt that ran it may have died before it sent them. */
  toolResult(toolCallId: string, outcome: ToolOutcome, data: readonly DataItem[] = []): void {
    const answer = this.openCalls.get(toolCallId);
    this.openCalls.delete(toolCallId);
    for (const item of data) this.addData(item);
    if (answer && !answer.isHeld)
      this.add(resultItem(answer.id, toolCallId, outcome, this.isChat), this.isChat);
  }

  /** Sends the rest at once. Later output is ignored. */
  async end(): Promise<void> {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.ended?.abort();
    this.hurry();
    if (this.sending !== undefined) await this.store.waitFor(this.sending);
  }

  private makeStream(scope: PartScope, toolCallId?: string): AgentContext['stream'] {
    const stream = (value: unknown): void => {
      this.shown += 1;
      if (isPart(value)) this.addData(scope.add(value));
      else
        this.piece('output', (this.outputId ??= newId()), String(value), omitUndefined({ slot: toolCallId }));
    };
    return Object.defineProperty(stream, WRITER, { value: this });
  }

  private add(item: StreamItem, isUrgent = true): void {
    if (!this.reserve(JSON.stringify(item).length)) return;
    this.items.push(item);
    this.schedule(isUrgent);
  }

  /** An update replaces an unsent update of the same part. The first version and transient parts are never replaced. */
  private addData(item: DataItem): void {
    const { part } = item;
    if ('transient' in part && part.transient) return this.add(item, false);
    if (!('id' in part) || part.id === undefined) return this.add(item);
    const key = JSON.stringify([part.type, part.id]);
    const { length } = JSON.stringify(item);
    if (!this.reserve(length)) return;
    const before = this.versions.get(key);
    // Two tool calls may write the same id. Their versions are separate blocks, whose order matters.
    const isUpdate = before?.item.id === item.id;
    let index = this.items.length;
    if (isUpdate && before.index !== undefined && this.items[before.index] === before.item) {
      index = before.index;
      this.buffered -= before.length;
    }
    this.items[index] = item;
    this.versions.set(key, { item, length, index: isUpdate ? index : undefined });
    this.schedule(!isUpdate);
  }

  private reserve(characters: number): boolean {
    if (this.hasEnded || this.buffered > (this.isChat ? CHAT_BUFFER_MAXIMUM : BUFFER_MAXIMUM)) return false;
    this.buffered += characters;
    return true;
  }

  private schedule(isUrgent: boolean): void {
    if (isUrgent) this.hurry();
    else if (this.release !== undefined) this.store.rounds?.startIfDue();
    this.sending ??= Promise.resolve().then(() => this.send());
  }

  private hurry(): void {
    this.isUrgent = true;
    if (this.release !== undefined) this.store.rounds?.leave(this.release);
  }

  private async waitForRound(rounds: WriteRounds): Promise<void> {
    if (!this.isUrgent)
      await new Promise<void>((resolve) => rounds.join((this.release = resolve), this.writtenAt));
    this.release = undefined;
    // The pieces of one network packet arrive one by one, and share one write.
    if (!this.hasEnded) await nextTurn();
    this.isUrgent = false;
  }

  private async send(): Promise<void> {
    const { signal } = (this.ended ??= new AbortController());
    const { rounds, interval } = this.store;
    while (this.items.length > 0 || this.unsent.length > 0) {
      if (rounds !== undefined) await this.waitForRound(rounds);
      const { items, buffered, hasEnded } = this;
      this.writtenAt = performance.now();
      this.items = [];
      if (items.length > 0)
        this.unsent.push(JSON.stringify({ ...this.source, time: Date.now(), items } satisfies StreamEntry));
      if (items.length > 0) this.output?.add(items);
      const isStored = await this.store.append(this.name(), this.unsent);
      if (isStored || hasEnded) {
        this.unsent = [];
        this.buffered -= buffered;
      }
      const wait = isStored ? this.writtenAt + interval - performance.now() : RETRY_INTERVAL;
      if (wait > 0 && !this.hasEnded) await pause(Math.ceil(wait), signal);
    }
    this.sending = undefined;
  }
}

function newId(): string {
  return randomBytes(8).toString('hex');
}
