/** Leaves the messages of a board out of a request, because the timing of their authors decides which call gets them. */
import { NEW_NOTES, WITHDRAWN_NOTES } from '../../core/prompts/board-texts';
import { isRecord, valueAt } from '../../core/values/json';
import { POST_NOTE } from '../../models/board/post-note';
import { NOTE_LABEL, WORDS_END, WORDS_START } from '../../storage/transcript/as-text';
import { holdsMarks, untrusted } from '../../util/untrusted';
import { removeUntrustedRule } from '../compat/cassette/earlier-instructions';
import { mapTexts } from '../compat/cassette/earlier-texts';
import type { RecordedRequest } from './exchange';

const HEADINGS = [NEW_NOTES, WITHDRAWN_NOTES];
const MARKED = '<untrusted id="(\\w+)" from="([^"]*)">\\n([^]*?)\\n</untrusted id="\\1">';
/** A heading with its notes. A quoted conversation has a label before it. */
const PARAGRAPH = `(?:${NOTE_LABEL})?(?:${HEADINGS.join('|')})(?:\\n${MARKED})+`;
const MARKED_TEXTS = new RegExp(MARKED, 'g');
const LATER_PARAGRAPHS = new RegExp(`\\n\\n${PARAGRAPH}`, 'g');
const FIRST_PARAGRAPH = new RegExp(`^${PARAGRAPH}(?:\\n\\n|$)`);
/** The user's words follow a marked summary. The backslashes escape the brackets with which both lines start. */
const USER_WORDS = new RegExp(`\\n\\n\\${WORDS_START}[^]*?\\${WORDS_END}`, 'g');

/** Returns the body that the request has if its models get no notes. */
export function removeNotes({ provider, path, body: given }: RecordedRequest): unknown {
  const hasBoard = JSON.stringify(valueAt(given, ['tools']) ?? []).includes(`"name":"${POST_NOTE}"`);
  const body = hasBoard ? mapTexts(given, unmarkSummary) : given;
  if (!hasNotes(body)) return body;
  const isChat = provider !== 'anthropic' && path.endsWith('/chat/completions');
  const rest = mapTexts(removeItems(body, isChat), removeParagraphs);
  // An agent without tools, which has got the notes with a handoff, gets the rule only with marked text.
  const needsRule = valueAt(rest, ['tools']) !== undefined || holdsMarks(JSON.stringify(rest));
  return needsRule ? rest : removeUntrustedRule(rest);
}

/** A summary is marked as untrusted if a note has arrived before it. */
function unmarkSummary(text: string): string {
  return text
    .replace(MARKED_TEXTS, (whole, _id, origin: string, inner: string) =>
      origin === 'summary' ? inner : whole,
    )
    .replace(USER_WORDS, '');
}

function hasNotes(value: unknown): boolean {
  const json = JSON.stringify(value ?? null);
  return HEADINGS.some((heading) => json.includes(heading));
}

/** Removes the messages and the parts that have only notes. */
function removeItems(value: unknown, isChat: boolean): unknown {
  if (!hasNotes(value)) return value;
  if (Array.isArray(value))
    return value.filter((item) => !isOnlyNotes(item)).map((item) => removeItems(item, isChat));
  if (!isRecord(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, removeItems(field, isChat)]);
  const rest = Object.fromEntries(fields) as Record<string, unknown>;
  return isChat ? unwrapSingleText(rest) : rest;
}

function isOnlyNotes(item: unknown): boolean {
  const content = valueAt(item, ['content']) ?? valueAt(item, ['text']);
  if (Array.isArray(content)) return content.length > 0 && content.every(isOnlyNotes);
  return typeof content === 'string' && content !== '' && removeParagraphs(content) === '';
}

/** Chat Completions gets a string for a message with one text part. */
function unwrapSingleText(message: Record<string, unknown>): Record<string, unknown> {
  const { content } = message;
  if (!Array.isArray(content) || content.length !== 1) return message;
  return { ...message, content: valueAt(content[0], ['text']) ?? content };
}

function removeParagraphs(text: string): string {
  if (!hasNotes(text)) return text;
  // The id of a marked text, such as the conversation in the request for a summary, is a hash of that text.
  const remarked = text.replace(MARKED_TEXTS, (whole, _id, origin: string, inner: string) =>
    hasNotes(inner) ? untrusted(origin, removeParagraphs(inner)) : whole,
  );
  return remarked.replace(LATER_PARAGRAPHS, '').replace(FIRST_PARAGRAPH, '');
}
