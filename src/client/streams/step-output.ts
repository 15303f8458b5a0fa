/**
 * The text and tool calls of one step that a reader has received. Turns the items of attempts and records into
 * the parts that are new to the reader.
 */
import { assertNever, canonicalJson } from '../../core/values/json';
import type {
  AnswerItem,
  DataItem,
  ItemBatch,
  RunValue,
  StreamEntry,
  StreamItem,
  TextKind,
  ToolResultItem,
  WaitChange,
} from '../../core/streams/entry';
import { limitValue } from '../../core/streams/items';
import type { TaskPart } from '../../core/streams/part';
import type { StreamedPart } from '../../core/streams/ui-part';

type Without<Part, Key extends string> = Part extends unknown ? Omit<Part, Key> : never;

/** A part without its place. `skipped`: number of lost characters before it. `unstreamed`: see `stream: false`. */
export type PartBody = (Without<TaskPart, 'cursor' | 'step' | 'agent'> | ItemBatch | WaitChange) & {
  /** For the reader of a chat: the fields of a question. */
  readonly name?: string;
  readonly about?: unknown;
  readonly skipped?: number;
  readonly unstreamed?: true;
};

interface Block {
  /** Id of the answer, or of the text from `context.stream`. */
  readonly id: string;
  readonly kind: TextKind | 'output';
  readonly name: string;
  text: string;
  /** Includes lost characters. */
  length: number;
}

export class StepOutput {
  private latest = { scheduled: 0, retry: 0 };
  /** Activities that were scheduled before this time have ended. */
  private endedAt = 0;
  /** Blocks that a retry would discard, by kind and id. */
  private readonly open = new Map<string, Block>();
  /** Number of resets by kind and id. Text that comes again gets a new block. */
  private readonly resets = new Map<string, number>();
  private readonly answers = new Set<string>();
  /** The blocks of the latest whole answer, which a repeated answer may replace. */
  private lastBlocks: Block[] = [];
  private readonly agents = new Set<string>();
  /** Tool calls without a result, by answer and id. */
  private readonly calls = new Map<string, AnswerItem['calls'][number]>();

  /** The JSON of the latest data part of each block. */
  private readonly data = new Map<string, string>();
  /** The amounts that a task's function has streamed. `parts` counts those without an id. */
  private readonly streamed = { characters: 0, parts: 0 };

  /** `isChat`: true if the reader gets the accepted items, in place of their parts. */
  constructor(private readonly isChat = false) {}

  get hasAnswers(): boolean {
    return this.answers.size > 0;
  }

  /** Returns true if the stream has brought the answers to all `modelCalls` of `agent`, and all tool results. */
  isWhole(agent: string, modelCalls: number): boolean {
    // Another agent or an earlier activity may have given answers that `modelCalls` does not count.
    const isOnlyWork = this.endedAt === 0 && this.agents.size === 1 && this.agents.has(agent);
    const hasAll = modelCalls > 0 && this.answers.size === modelCalls;
    return isOnlyWork && hasAll && this.calls.size === 0 && this.open.size === 0;
  }

  /** Ignores an attempt that has ended or has a successor. */
  addEntry({ agent, scheduled, retry, items }: StreamEntry): PartBody[] {
    const order = scheduled - this.latest.scheduled || retry - this.latest.retry;
    if (order < 0 || scheduled < this.endedAt) return [];
    this.latest = { scheduled, retry };
    this.agents.add(agent);
    return order > 0
      ? this.addAll(
          this.reset(() => true),
          items,
          'retry',
        )
      : this.addAll([], items);
  }

  /** Adds the values of one pass of a task's function. The log has each value once. */
  addValues(step: string, values: readonly RunValue[]): PartBody[] {
    const items = values.map((value): StreamItem => {
      if (typeof value !== 'string') return { type: 'data', id: this.nameBlock(step, value), part: value };
      const at = this.streamed.characters;
      this.streamed.characters += value.length;
      return { type: 'output', id: step, at, text: value };
    });
    return this.addAll([], items);
  }

  /** A part replaces an earlier one with the same type and id. */
  private nameBlock(step: string, part: StreamedPart): string {
    const id = 'id' in part && !part.transient ? part.id : undefined;
    return `${step}/${part.type}/${id === undefined ? (this.streamed.parts += 1) : `id/${id}`}`;
  }

  /** Ends the current activity. Adds the missing parts of its `recorded` calls, and discards half answers. */
  end(time: number, recorded: readonly StreamItem[]): PartBody[] {
    this.endedAt = time;
    const known = new Set(recorded.map(({ id }) => id));
    const discarded = this.reset(({ id, kind }) => kind !== 'output' && !known.has(id));
    return this.addAll(discarded, recorded, 'end');
  }

  /** Returns results without an output for the calls that have none, such as a handoff. */
  closeCalls(): PartBody[] {
    const calls = [...this.calls.values()];
    this.calls.clear();
    return calls.map(({ toolCallId, tool }) => ({ type: 'toolResult', toolCallId, tool }));
  }

  /** Returns the id of the first call with this input that has no result. */
  callWith(input: unknown): string | undefined {
    const wanted = canonicalJson(input);
    return [...this.calls.values()].find((call) => canonicalJson(call.input) === wanted)?.toolCallId;
  }

  private addAll(reset: PartBody[], all: readonly StreamItem[], after?: ItemBatch['after']): PartBody[] {
    const items = all.filter((item) => item.type !== 'data' || this.noteData(item));
    const parts = [...reset, ...items.flatMap((item) => this.add(item))];
    return this.isChat ? [{ type: 'items', items, ...(after && { after }) }] : parts;
  }

  /** Returns false if the reader already has the part. */
  private noteData({ id, part }: DataItem): boolean {
    const json = canonicalJson(part);
    const isNew = this.data.get(id) !== json;
    this.data.set(id, json);
    return isNew;
  }

  private add(item: StreamItem): PartBody[] {
    switch (item.type) {
      case 'text':
      case 'reasoning':
      case 'output':
        return this.answers.has(item.id) ? [] : this.addPiece(item.type, item.id, item.at, item.text);
      case 'answer':
        return this.addAnswer(item);
      case 'discard':
        return this.discard(item.id);
      case 'result':
        return this.addResult('output' in item ? { ...item, output: limitValue(item.output) } : item);
      case 'data':
        return [{ type: 'text', block: item.id, text: '', data: item.part }];
      case 'input':
      case 'content':
      case 'update':
        return [];
    }
    return assertNever(item);
  }

  private addPiece(kind: Block['kind'], id: string, at: number, text: string): PartBody[] {
    const key = `${id}-${kind}`;
    const name = `${key}-${this.resets.get(key) ?? 0}`;
    const block = this.open.get(key) ?? { id, kind, name, text: '', length: 0 };
    const skipped = at - block.length;
    // After a gap in an answer, the whole answer brings the rest.
    if (text === '' || skipped < 0 || (skipped > 0 && kind !== 'output')) return [];
    this.open.set(key, block);
    block.length = at + text.length;
    if (kind !== 'output') block.text += text;
    return [
      { type: kind === 'output' ? 'text' : kind, block: name, text, ...(skipped > 0 ? { skipped } : {}) },
    ];
  }

  private addAnswer(answer: AnswerItem): PartBody[] {
    const { id } = answer;
    if (this.answers.has(id)) return [];
    this.answers.add(id);
    const parts = this.reset(
      (block) => block.id === id && block.kind !== 'output' && !answer[block.kind].startsWith(block.text),
    );
    this.lastBlocks = [];
    for (const kind of ['reasoning', 'text'] as const) {
      const at = this.open.get(`${id}-${kind}`)?.length ?? 0;
      parts.push(...this.addPiece(kind, id, at, answer[kind].slice(at)));
      const block = this.open.get(`${id}-${kind}`);
      if (block !== undefined) this.lastBlocks.push(block);
      this.open.delete(`${id}-${kind}`);
    }
    for (const call of answer.calls) {
      this.calls.set(`${id}-${call.toolCallId}`, call);
      parts.push({ type: 'toolCall', ...call });
    }
    return parts;
  }

  private addResult({ type: _type, id, isDeferred, ...result }: ToolResultItem): PartBody[] {
    const earlier = isDeferred && [...this.calls].find(([, call]) => call.toolCallId === result.toolCallId);
    const key = earlier?.[0] ?? `${id}-${result.toolCallId}`;
    const call = this.calls.get(key);
    this.calls.delete(key);
    return call === undefined ? [] : [{ type: 'toolResult', tool: call.tool, ...result }];
  }

  private discard(id: string): PartBody[] {
    if (this.lastBlocks[0]?.id !== id) return this.reset((block) => block.id === id);
    return [{ type: 'reset', blocks: this.lastBlocks.splice(0).map(({ name }) => name) }];
  }

  private reset(isDiscarded: (block: Block) => boolean): PartBody[] {
    const discarded = [...this.open].filter(([, block]) => isDiscarded(block));
    for (const [key] of discarded) {
      this.open.delete(key);
      this.resets.set(key, (this.resets.get(key) ?? 0) + 1);
    }
    return discarded.length === 0 ? [] : [{ type: 'reset', blocks: discarded.map(([, { name }]) => name) }];
  }
}
