/** Writes the pieces of an answer in a chat, each with its place in the message. */
import { Buffer } from 'node:buffer';
import type { LanguageModelV3StreamPart } from '@ai-sdk/provider';
import type { PartWriter } from '../../activities/streams/part-writer';
import { readOutcome, toUiPart } from '../../core/streams/items';
import { type ToolTraits, type UiCall, type UiPart, endCall } from '../../core/streams/ui-part';

/** Returns the traits of a tool that the model may call. */
export type DescribeTool = (name: string) => ToolTraits;

export class ChatPieces {
  private count = 0;
  /** Slots of the open parts, by their type and the provider's id. */
  private readonly slots = new Map<string, string>();
  /** The latest version of each call. */
  private readonly calls = new Map<string, UiCall>();
  /** True if the last part is a text without a word yet. It gets its place with its first word. */
  private awaitsWord = false;
  /** The sources and files that wait behind that text, such as its citations. */
  private readonly held: UiPart[] = [];

  constructor(
    private readonly writer: PartWriter,
    private readonly id: string,
    private readonly describe: DescribeTool | undefined,
  ) {}

  add(part: LanguageModelV3StreamPart): void {
    const { writer, id } = this;
    const kind = part.type.startsWith('text') ? 'text' : 'reasoning';
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the other parts show nothing.
    switch (part.type) {
      case 'text-start':
      case 'reasoning-start':
        this.release();
        this.awaitsWord = true;
        return void this.slots.delete(kind + part.id);
      case 'text-delta':
      case 'reasoning-delta':
        writer.piece(kind, id, part.delta, { slot: this.findSlot(kind + part.id) });
        return part.delta === '' ? undefined : this.release();
      case 'text-end':
      case 'reasoning-end':
        writer.piece(kind, id, '', { slot: this.findSlot(kind + part.id), isLast: true });
        this.release();
        return void this.slots.delete(kind + part.id);
      case 'tool-input-start': {
        const call = toUiPart(
          { ...part, type: 'tool-call', toolCallId: part.id },
          this.describe?.(part.toolName),
        );
        this.slots.delete(`call${part.id}`);
        return this.showCall({ ...(call as UiCall), state: 'input-streaming', input: undefined });
      }
      case 'tool-input-delta':
        return writer.piece('input', id, part.delta, { slot: this.findSlot(`call${part.id}`) });
      case 'tool-call':
        return this.showCall(toUiPart(part, this.describe?.(part.toolName)) as UiCall);
      case 'tool-result': {
        const call = this.calls.get(part.toolCallId);
        const { preliminary } = part;
        return (
          call && this.showCall({ ...endCall(call, readOutcome(part)), ...(preliminary && { preliminary }) })
        );
      }
      case 'file':
      case 'source': {
        const shown = toUiPart(withoutBytes(part), undefined);
        if (shown) this.held.push(shown);
        return this.awaitsWord ? undefined : this.release();
      }
    }
  }

  private release(): void {
    this.awaitsWord = false;
    for (const part of this.held.splice(0)) this.writer.content(this.id, String(this.count++), part);
  }

  private showCall(call: UiCall): void {
    this.release();
    this.calls.set(call.toolCallId, call);
    this.writer.content(this.id, this.findSlot(`call${call.toolCallId}`), call);
  }

  private findSlot(key: string): string {
    const slot = this.slots.get(key) ?? String(this.count++);
    this.slots.set(key, slot);
    return slot;
  }
}

/** Converts the content of a generated file to base64. */
export function withoutBytes<Part extends { readonly type: string; readonly data?: unknown }>(
  part: Part,
): Part {
  if (part.data instanceof Uint8Array) return { ...part, data: Buffer.from(part.data).toString('base64') };
  // A file of the model's reasoning has its data in an object with its type.
  return part.type === 'reasoning-file' ? { ...part, data: withoutBytes(part.data as Part) } : part;
}
