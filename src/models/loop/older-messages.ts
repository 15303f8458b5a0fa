/** Finds the part of a conversation that a summary replaces. */
import type { ModelMessage } from 'ai';
import { valueAt } from '../../core/values/json';
import { filesIn } from '../../core/values/stored-file';
import { skipAuthors } from '../../storage/transcript/authors';
import type { TranscriptMessage } from '../../storage/transcript/entries';
import { measureBase64 } from '../../storage/transcript/picture-stub';
import { readPictureData } from '../pictures/result-files';
import type { StepTranscript } from './transcript';

/** Share of the conversation that stays after a summary. */
export const KEPT = 1 / 4;
/** If the earlier turns are at least one of this many parts of the conversation, only they are summarised. */
const TURNS_PARTS = 3;
/** Bytes of a file that count as one byte of text. */
const FILE_RATIO = 32;

/** The messages before the index `until`, or only the earlier turns, and their size. */
export interface Older {
  readonly until: number | 'turns';
  readonly bytes: number;
}

/** `keep`: whether the last answer and its results must stay, whatever their size. */
export function findOlder(transcript: StepTranscript, keep: 'lastAnswer' | 'nothing'): Older | undefined {
  const { messages, view, exchanges, state, isKept } = transcript;
  if (!isKept) return undefined;
  const start = view.summary?.until ?? view.opening;
  const sizes = messages.slice(start).map(sizeOf);
  const turns = exchanges.length === 0 ? 0 : sizeOf(exchanges);
  const all = turns + sum(sizes);
  if (turns > 0 && !view.earlier?.isSummarised && TURNS_PARTS * turns >= all)
    return { until: 'turns', bytes: turns };

  // The provider continues a paused answer, so that one stays in any case.
  const isPaused = messages.at(-1)?.role === 'assistant' || state.unfinished !== undefined;
  const cuts = keep === 'lastAnswer' || isPaused ? listCuts(messages, start) : [];
  const keepsLittle = (cut: number): boolean => sum(sizes.slice(cut - start)) <= KEPT * all;
  const until = cuts.find(keepsLittle) ?? cuts.at(-1) ?? messages.length;
  const hasAnswers = messages.slice(start, until).some(({ role }) => role === 'assistant');
  return turns > 0 || hasAnswers ? { until, bytes: turns + sum(sizes.slice(0, until - start)) } : undefined;
}

/** Returns the indexes of the answers from `start` on, before which no call is open. The provider's may span answers. */
function listCuts(messages: readonly TranscriptMessage[], start: number): number[] {
  const cuts: number[] = [];
  const open = new Set<string>();
  for (const [offset, { role, content }] of messages.slice(start).entries()) {
    const continues = offset > 0 && messages[start + offset - 1]?.role === 'assistant';
    if (role === 'assistant' && !continues && open.size === 0) cuts.push(start + offset);
    for (const part of typeof content === 'string' ? [] : content) {
      if (part.type === 'tool-call') open.add(part.toolCallId);
      if (part.type === 'tool-result') open.delete(part.toolCallId);
    }
  }
  return cuts;
}

/** Authors do not count, because no model gets them. */
export function sizeOf(value: unknown): number {
  const { text, pictures } = measureParts(value);
  return text + sum([pictures, ...filesIn(value).map(({ bytes }) => bytes)]) / FILE_RATIO;
}

/** Returns the bytes of the JSON of `value` without the pictures of tools, and the length of those. */
export function measureParts(value: unknown): { readonly text: number; readonly pictures: number } {
  let pictures = 0;
  const json = JSON.stringify(value, (key, given: unknown) => {
    const data = readPictureData(given);
    if (data === undefined) return skipAuthors(key, given);
    pictures += measureBase64(data);
    return null;
  });
  return { text: Buffer.byteLength(json ?? ''), pictures };
}

/** Like {@link sizeOf}, for messages whose files have their contents. */
export function sizeWithContents(messages: readonly ModelMessage[]): number {
  const parts = messages.flatMap(({ content }): unknown[] => [content].flat());
  return sum(parts.map((part) => (isFilePart(part) ? countBytes(part) / FILE_RATIO : sizeOf(part))));
}

function isFilePart(part: unknown): boolean {
  const type = valueAt(part, ['type']);
  return type === 'file' || type === 'image';
}

/** Counts the texts and the binary data in a value. */
function countBytes(value: unknown): number {
  if (typeof value === 'string') return value.length;
  if (ArrayBuffer.isView(value)) return value.byteLength;
  return typeof value === 'object' && value !== null ? sum(Object.values(value).map(countBytes)) : 0;
}

function sum(sizes: readonly number[]): number {
  return sizes.reduce((total, size) => total + size, 0);
}
