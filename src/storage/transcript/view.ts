/** Turns the messages of a transcript into those that the model gets. Workers and readers share this code. */
import type { ModelMessage } from 'ai';
import { untrusted } from '../../util/untrusted';
import { type StoredFile, filesIn } from '../../core/values/stored-file';
import { NEXT_CALL, asText } from './as-text';
import type { EarlierTurns, Summary, TranscriptMessage, View } from './entries';
import { afterSummary } from './reasoning';
import { replaceQuote } from './quotes';

/** `earlier`: the messages of `view.earlier`. `messages` may lack those that the summary replaces. */
export function viewMessages(
  { opening, summary, earlier: turns }: View,
  earlier: readonly ModelMessage[],
  messages: readonly TranscriptMessage[],
): ModelMessage[] {
  if (summary === undefined) return joinMessages(withEarlier(turns, earlier, messages));
  const task = messages.slice(0, opening);
  const joins = task.at(-1)?.role === 'user' ? ({ joins: true } as const) : {};
  return joinMessages([
    ...task,
    { role: 'user', content: summaryText(summary), ...joins },
    ...messages.slice(summary.until, summary.since).flatMap(afterSummary),
    ...messages.slice(summary.since),
  ]);
}

/** Puts the `earlier` messages of `turns` before `messages`. A quote joins the first user message. */
export function withEarlier(
  turns: EarlierTurns | undefined,
  earlier: readonly ModelMessage[],
  messages: readonly ModelMessage[],
): ModelMessage[] {
  if (!turns?.isQuoted) return [...earlier, ...messages];
  const text = `${asText(earlier, { agent: turns.reader })}\n\n${NEXT_CALL}`;
  return withFiles(replaceQuote(messages, NEXT_CALL, text) ?? withOpening(text, messages), filesIn(earlier));
}

/** Starts the first message that is no system message with the line that separates a call from the earlier ones. */
export function announceNextCall(messages: readonly ModelMessage[]): ModelMessage[] {
  const firstOther = messages.findIndex(({ role }) => role !== 'system');
  const start = firstOther < 0 ? messages.length : firstOther;
  return [...messages.slice(0, start), ...withOpening(NEXT_CALL, messages.slice(start))];
}

/** Adds files to the first user message, unless a user message has them. */
export function withFiles(messages: ModelMessage[], given: readonly StoredFile[]): ModelMessage[] {
  const ofUser = messages.filter((message) => message.role === 'user');
  const present = new Set(filesIn(ofUser).map(({ artifact }) => artifact));
  const files = given.filter(({ artifact }) => !present.has(artifact));
  const [first] = ofUser;
  if (files.length === 0 || first === undefined) return messages;
  const parts = typeof first.content === 'string' ? [{ type: 'text', text: first.content }] : first.content;
  return messages.with(messages.indexOf(first), { ...first, content: [...parts, ...files] } as ModelMessage);
}

export function summaryText({ text, corrections, untrusted: isUntrusted }: Summary): string {
  return [
    `Summary of your work so far. Continue from there:\n${isUntrusted ? untrusted('summary', text) : text}`,
    ...corrections.map((correction) => `During that work, the user said:\n${correction}`),
  ].join('\n\n');
}

/** Appends each message with `joins` to the last user message before it. */
export function joinMessages(messages: readonly TranscriptMessage[]): ModelMessage[] {
  const joined: ModelMessage[] = [];
  for (const message of messages) {
    if (!message.joins && !message.said) {
      joined.push(message);
      continue;
    }
    const text = message.content as string;
    const index = message.joins ? joined.findLastIndex(({ role }) => role === 'user') : -1;
    const last = joined[index];
    if (last?.role !== 'user') joined.push({ role: 'user', content: text });
    else if (typeof last.content === 'string')
      joined[index] = { ...last, content: `${last.content}\n\n${text}` };
    else joined[index] = { ...last, content: [...last.content, { type: 'text', text }] };
  }
  return joined;
}

/** Puts `text` before the messages. The chat templates of some models refuse two user messages in a row. */
export function withOpening(text: string, messages: readonly ModelMessage[]): ModelMessage[] {
  const [first, ...rest] = messages;
  if (first?.role !== 'user') return [{ role: 'user', content: text }, ...messages];
  const { content } = first;
  return [
    {
      ...first,
      content: typeof content === 'string' ? `${text}\n\n${content}` : [{ type: 'text', text }, ...content],
    },
    ...rest,
  ];
}
