/** Turns the messages of a transcript into those that the model gets. Workers and readers share this code. */
import type { ModelMessage, UserModelMessage } from 'ai';
import { untrusted } from '../../util/untrusted';
import { type StoredFile, filesIn } from '../../core/values/stored-file';
import type { Author, Authored } from '../../core/thread/records';
import { omitUndefined } from '../../core/values/omit-undefined';
import { NEXT_CALL, asText, labelUserWords } from './as-text';
import {
  type TextPart,
  attributePrompt,
  hasAuthors,
  joinAuthored,
  listAuthoredParts,
  removeAuthors,
} from './authors';
import type { EarlierTurns, Summary, TranscriptMessage, View } from './entries';
import { afterSummary } from './reasoning';
import { replaceQuote } from './quotes';
import { wording } from '../../util/wording';

/** `earlier`: the messages of `view.earlier`. `messages` may lack those that the summary replaces. */
export function viewMessages(
  view: View,
  earlier: readonly ModelMessage[],
  messages: readonly TranscriptMessage[],
): ModelMessage[] {
  return removeAuthors(viewWithAuthors(view, earlier, messages));
}

/** Like {@link viewMessages}, for messages that are stored or quoted. */
export function viewWithAuthors(
  view: View,
  earlier: readonly ModelMessage[],
  stored: readonly TranscriptMessage[],
): ModelMessage[] {
  const { opening, openingBy, summary, earlier: turns } = view;
  const messages = attributeOpening(view, stored);
  if (summary === undefined) return joinMessages(withEarlier(turns, earlier, messages));
  const task = messages.slice(0, opening);
  const joins = task.at(-1)?.role === 'user' ? ({ joins: true } as const) : {};
  return joinMessages([
    ...task,
    { role: 'user', content: summaryText(summary), ...joins, ...(openingBy && { writtenBy: 'summary' }) },
    ...messages.slice(summary.until, summary.since).flatMap(afterSummary),
    ...messages.slice(summary.since),
  ]);
}

/** Returns the messages of a transcript with the author of their opening. */
export function attributeOpening(
  { opening, openingBy }: View,
  messages: readonly TranscriptMessage[],
): TranscriptMessage[] {
  return [...attributePrompt(messages.slice(0, opening), openingBy), ...messages.slice(opening)];
}

/** Puts the `earlier` messages of `turns` before `messages`. A quote joins the first user message. */
export function withEarlier(
  turns: EarlierTurns | undefined,
  earlier: readonly ModelMessage[],
  messages: readonly ModelMessage[],
): ModelMessage[] {
  if (!turns?.isQuoted) return [...earlier, ...messages];
  const text = `${asText(earlier, { agent: turns.reader })}\n\n${wording(NEXT_CALL)}`;
  return withFiles(replaceQuote(messages, NEXT_CALL, text) ?? withOpening(text, messages), filesIn(earlier));
}

/** Starts the first message that is no system message with the line that separates a call from the earlier ones. */
export function announceNextCall(messages: readonly ModelMessage[]): ModelMessage[] {
  const firstOther = messages.findIndex(({ role }) => role !== 'system');
  const start = firstOther < 0 ? messages.length : firstOther;
  return [...messages.slice(0, start), ...withOpening(wording(NEXT_CALL), messages.slice(start))];
}

/** Adds files to the first user message, unless a user message has them. */
export function withFiles(messages: ModelMessage[], given: readonly StoredFile[]): ModelMessage[] {
  const ofUser = messages.filter((message) => message.role === 'user');
  const present = new Set(filesIn(ofUser).map(({ artifact }) => artifact));
  const files = given.filter(({ artifact }) => !present.has(artifact));
  const [first] = ofUser;
  if (files.length === 0 || first === undefined) return messages;
  const parts = listAuthoredParts(first);
  return messages.with(messages.indexOf(first), { ...first, content: [...parts, ...files] } as ModelMessage);
}

export function summaryText({ text, corrections, userWords, untrusted: isUntrusted }: Summary): string {
  const summary = [
    `Summary of your work so far. Continue from there:\n${isUntrusted ? untrusted('summary', text) : text}`,
    ...(isUntrusted ? labelUserWords(userWords) : []),
    ...corrections.map((correction) => `During that work, the user said:\n${correction}`),
  ].join('\n\n');
  // The marks and the user's words depend on whether a note of the board has arrived in time.
  return wording(summary, { summary: text, corrections });
}

/** Appends each message with `joins` to the last user message before it. */
export function joinMessages(messages: readonly TranscriptMessage[]): ModelMessage[] {
  const joined: TranscriptMessage[] = [];
  for (const message of messages) {
    if (!message.joins && !message.said) {
      joined.push(message);
      continue;
    }
    const text = message.content as string;
    const added = { text, ...omitUndefined({ writtenBy: message.writtenBy }) };
    const index = message.joins ? joined.findLastIndex(({ role }) => role === 'user') : -1;
    const last = joined[index];
    if (last?.role !== 'user') joined.push(toUserMessage(added));
    else if (typeof last.content === 'string')
      joined[index] = { ...last, ...toUserMessage(joinAuthored({ ...last, text: last.content }, added)) };
    else joined[index] = { ...last, content: [...last.content, { type: 'text', ...added }] };
  }
  return joined;
}

/** Puts `text` before the messages. The chat templates of some models refuse two user messages in a row. */
export function withOpening(
  text: string,
  messages: readonly ModelMessage[],
  author?: Author,
): ModelMessage[] {
  const [first, ...rest] = messages;
  const opening = { text, ...omitUndefined({ writtenBy: author }) };
  if (first?.role !== 'user') return [toUserMessage(opening), ...messages];
  const { content } = first;
  if (typeof content !== 'string')
    return [{ ...first, content: [{ type: 'text', ...opening }, ...content] }, ...rest];
  // A message of an earlier release stays one text, as in its recorded requests.
  const start = hasAuthors(first) ? opening : { text };
  return [{ ...first, ...toUserMessage(joinAuthored(start, { ...first, text: content })) }, ...rest];
}

function toUserMessage({ text, ...authors }: Omit<TextPart, 'type'>): UserModelMessage & Authored {
  return { role: 'user', content: text, ...authors };
}
