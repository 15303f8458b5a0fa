/** Delays the pieces of a chat's answer while it may be a dropped call. A page cannot take back a text that has streamed. */
import type { LanguageModelV3StreamPart } from '@ai-sdk/provider';
import { hasFinalText } from '../output/answer-text';
import { mayBeginCall } from '../output/call-text';
import type { OnPiece } from './streamed';

export class HeldPieces {
  private readonly held: LanguageModelV3StreamPart[] = [];
  /** Ids of the texts that are commentary. */
  private readonly commentary = new Set<string>();
  private finalText = '';
  private isReleased = false;

  constructor(private readonly show: OnPiece) {}

  /** True if a text has begun, and the page has none of it. */
  get hasText(): boolean {
    return this.held.length > 0;
  }

  add(part: LanguageModelV3StreamPart): void {
    const isText = part.type === 'text-start' || part.type === 'text-delta';
    if (this.isReleased || (!isText && !this.hasText)) return this.show(part);
    this.held.push(part);
    if (this.isOrdinary(part)) this.release();
  }

  /** Shows the held pieces, and all later ones at once. */
  release(): void {
    this.isReleased = true;
    for (const part of this.held.splice(0)) this.show(part);
  }

  /** Notes a piece. Returns true if it shows that the answer has a real call, or an ordinary text. */
  private isOrdinary(part: LanguageModelV3StreamPart): boolean {
    if (part.type === 'tool-input-start' || part.type === 'tool-call') return true;
    if (part.type === 'text-start' && !hasFinalText([{ ...part, type: 'text' }]))
      this.commentary.add(part.id);
    if (part.type !== 'text-delta' || this.commentary.has(part.id)) return false;
    this.finalText += part.delta;
    return !mayBeginCall(this.finalText);
  }
}
