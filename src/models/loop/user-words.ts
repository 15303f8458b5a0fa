/** Selects the user's messages that stay next to a summary. The marks of a summary tell the model to ignore its wishes. */
import type { ChatMessage } from '../../core/thread/records';
import { jsonBytes } from '../../core/values/json';
import { guessUserText } from '../../storage/earlier-threads/earlier-authors';
import { escapeLabels } from '../../storage/transcript/as-text';
import { type AuthoredText, splitByAuthor } from '../../storage/transcript/authors';
import { holdsUntrusted } from '../../util/untrusted';
import { listUserTexts, matchUserTexts } from './changed-authors';

const MESSAGE_MAXIMUM_BYTES = 1024;
const MAXIMUM_BYTES = 2048;
/** The size of the label that each message gets. */
const LABEL_BYTES = 16;
/** Share of the summarised text that new messages may have. In a small context window, a summary must still make room. */
const SHARE = 1 / 8;

export interface Replaced {
  /** The words next to the summary that the new one merges. */
  readonly before: readonly string[] | undefined;
  readonly messages: readonly ChatMessage[];
  /** False for the earlier calls of a delegate. A text without an author is then the request of its caller. */
  readonly namesUser: boolean;
  /** Length of the summarised text. */
  readonly length: number;
  /** The messages of the last call before and after the hooks, if they differ. */
  readonly change: Change | undefined;
}

interface Change {
  readonly original: readonly ChatMessage[];
  readonly changed: readonly ChatMessage[];
}

/** Returns whole messages from the start and the end of the conversation, or undefined if there are none. */
export function selectUserWords({
  before = [],
  messages,
  namesUser,
  length,
  change,
}: Replaced): string[] | undefined {
  const added = listUserTexts(messages)
    .flatMap(splitByAuthor)
    .map((one) => readUserText(one, namesUser));
  const short = [...before, ...added].filter(isKeepable);
  const shown = change === undefined ? short : applyChange(short, change).filter(isKeepable);
  // The last of equal messages stays, because it may take back one in between.
  const words = [...new Set(shown.toReversed())].toReversed();
  const room = Math.min(MAXIMUM_BYTES, measure(before) + length * SHARE);
  const first = takeFitting(words, room / 2);
  const last = takeFitting(words.slice(first.length).toReversed(), room - measure(first)).toReversed();
  const kept = [...first, ...last];
  return kept.length === 0 ? undefined : kept;
}

function readUserText({ text, writtenBy }: AuthoredText, namesUser: boolean): string {
  if (writtenBy !== undefined) return writtenBy === 'user' ? text : '';
  return namesUser ? guessUserText(text) : '';
}

function isKeepable(text: string): boolean {
  return text.trim() !== '' && jsonBytes(text) <= MESSAGE_MAXIMUM_BYTES && !holdsUntrusted(text);
}

/** Returns the words as the hooks have edited them, without those that they have hidden. */
function applyChange(words: readonly string[], { original, changed }: Change): string[] {
  const matches = matchUserTexts(changed, original);
  const edits = new Map(matches.map(({ text, source }) => [source?.text, text]));
  const given = listUserTexts(original);
  // The words next to a trusted summary are in no prompt, so no hook has hidden them.
  const isHidden = (word: string): boolean => contains(given, word) && !contains(matches, word);
  return words.map((word) => edits.get(word) ?? word).filter((word) => !isHidden(word));
}

function contains(texts: readonly { readonly text: string }[], word: string): boolean {
  const quoted = escapeLabels(word);
  return texts.some(({ text }) => text.includes(word) || text.includes(quoted));
}

/** Returns the first words that fit into `room` bytes. */
function takeFitting(words: readonly string[], room: number): string[] {
  let left = room;
  const end = words.findIndex((word) => (left -= measure([word])) < 0);
  return words.slice(0, end < 0 ? undefined : end);
}

function measure(words: readonly string[]): number {
  return words.reduce((sum, word) => sum + jsonBytes(word) + LABEL_BYTES, 0);
}
