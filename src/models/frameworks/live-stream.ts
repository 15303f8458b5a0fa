/**
 * Streams an answer while it arrives. Tool calls and the end of the stream wait until the answer is recorded, so no
 * tool runs for an answer that a retry could lose. The stream has the same content and order as the record.
 */
import type { LanguageModelV3GenerateResult, LanguageModelV3StreamPart } from '@ai-sdk/provider';
import { omitUndefined } from '../../core/values/omit-undefined';
import { isProviderPart, pickCitations } from '../providers/provider-parts';
import type { OnPiece } from '../streams/streamed';
import { answerStream, toMetadataPart, toStreamParts } from './answer-stream';

type Answer = LanguageModelV3GenerateResult;
type Part = LanguageModelV3StreamPart;

/** Resolves at the first piece. A later failure of `ask` makes the stream throw. */
export function openLiveStream(ask: (onPiece: OnPiece) => Promise<Answer>): Promise<ReadableStream<Part>> {
  return new Promise((resolve, reject) => {
    const { readable, writable } = new TransformStream<Part, Part>();
    const writer = writable.getWriter();
    // Writes fail after the reader has cancelled. The call continues, so that it is recorded.
    const ignore = (): void => undefined;
    const live = new LiveAnswer((part) => {
      resolve(readable);
      writer.write(part).catch(ignore);
    });
    ask((part) => live.add(part))
      .then((answer) => {
        if (!live.hasBegun) return resolve(answerStream(answer));
        live.finish(answer);
        return writer.close();
      })
      .catch((error: Error) => {
        reject(error);
        writer.abort(error).catch(ignore);
      });
  });
}

/** A text or reasoning that the reader has begun to get. */
interface SentText {
  readonly type: 'text' | 'reasoning';
  readonly id: string;
  text: string;
}

class LiveAnswer {
  /** The content so far, in the order of the answer. */
  private readonly sent: (SentText | 'whole')[] = [];
  /** The incomplete texts, by their type and the provider's id. */
  private readonly open = new Map<string, SentText>();
  private start: Part = { type: 'stream-start', warnings: [] };
  private isHeld = false;

  constructor(private readonly write: OnPiece) {}

  get hasBegun(): boolean {
    return this.sent.length > 0;
  }

  add(part: Part): void {
    this.isHeld ||=
      part.type === 'tool-approval-request' || (part.type === 'tool-call' && !part.providerExecuted);
    if (this.isHeld) return;
    if (part.type === 'stream-start') this.start = part;
    else if (isWhole(part)) this.begin('whole', part);
    else if ('id' in part && /^(?:text|reasoning)-/.test(part.type)) {
      const type = part.type.startsWith('text') ? 'text' : 'reasoning';
      const key = `${type} ${part.id}`;
      const known = part.type.endsWith('-start') ? undefined : this.open.get(key);
      const text: SentText = known ?? { type, id: `live-${this.sent.length}`, text: '' };
      if (known === undefined) this.begin(text, { type: `${type}-start`, id: text.id });
      if ('delta' in part) this.append(text, part.delta);
      if (part.type.endsWith('-end')) this.open.delete(key);
      else this.open.set(key, text);
    }
  }

  /** Writes the rest of the recorded answer. Texts end only here, because the record has their final metadata. */
  finish({ content, response, finishReason, usage, providerMetadata }: Answer): void {
    this.write(toMetadataPart(response));
    for (const [index, part] of content.entries()) {
      const sent = this.sent[index];
      if (sent === 'whole') continue;
      if ('text' in part && sent?.type === part.type && part.text.startsWith(sent.text)) {
        this.append(sent, part.text.slice(sent.text.length));
        this.write({
          type: `${sent.type}-end`,
          id: sent.id,
          ...omitUndefined({ providerMetadata: part.providerMetadata }),
          ...pickCitations(part),
        });
      } else for (const piece of toStreamParts(part, index)) this.write(piece);
    }
    this.write({ type: 'finish', finishReason, usage, ...omitUndefined({ providerMetadata }) });
  }

  private begin(content: SentText | 'whole', part: Part): void {
    if (!this.hasBegun) this.write(this.start);
    this.sent.push(content);
    this.write(part);
  }

  private append(text: SentText, delta: string): void {
    text.text += delta;
    if (delta !== '') this.write({ type: `${text.type}-delta`, id: text.id, delta });
  }
}

/** Returns true for content that arrives in one part. */
function isWhole(part: Part): boolean {
  return part.type === 'tool-result'
    ? !part.preliminary
    : ['tool-call', 'file', 'source'].includes(part.type) || isProviderPart(part);
}
