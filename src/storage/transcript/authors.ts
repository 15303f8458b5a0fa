/**
 * Stores and reads the authors of messages with the role `user`. Cadre's notes, summaries and the notices of jobs have
 * that role too. The fields are stored next to the content, and are removed before a hook or a model gets it.
 */
import type { ModelMessage } from 'ai';
import type { Author, Authored, ChatMessage } from '../../core/thread/records';
import { omitUndefined } from '../../core/values/omit-undefined';

/** A text with one author. Earlier releases stored none. */
export interface AuthoredText {
  readonly text: string;
  readonly writtenBy?: Author | undefined;
}

export interface TextPart extends Authored {
  readonly type: 'text';
  readonly text: string;
}

const SEPARATOR = '\n\n';

/** Returns the parts of a message. Each text has its authors, so it can move to another message. */
export function listAuthoredParts({ content, writtenBy, joinedTexts }: ChatMessage): readonly object[] {
  if (typeof content === 'string')
    return [{ type: 'text', text: content, ...omitUndefined({ writtenBy, joinedTexts }) }];
  if (writtenBy === undefined) return content;
  return content.map((part) =>
    isTextPart(part) ? { ...part, writtenBy: part.writtenBy ?? writtenBy } : part,
  );
}

export function isTextPart(part: object): part is TextPart {
  return Reflect.get(part, 'type') === 'text';
}

/** Returns the texts that were joined into `part`. */
export function splitByAuthor({ text, writtenBy, joinedTexts = [] }: TextPart): AuthoredText[] {
  const texts: AuthoredText[] = [];
  let end = text.length;
  for (const joined of joinedTexts.toReversed()) {
    const start = end - joined.length;
    texts.unshift({ text: text.slice(start, end), writtenBy: joined.writtenBy });
    end = start - SEPARATOR.length;
  }
  return [{ text: text.slice(0, end), writtenBy }, ...texts];
}

/** Joins two texts as paragraphs. The result has no authors if neither has one. */
export function joinAuthored(
  first: Omit<TextPart, 'type'>,
  second: Omit<TextPart, 'type'>,
): Omit<TextPart, 'type'> {
  const text = first.text + SEPARATOR + second.text;
  if (!hasAuthor(first) && !hasAuthor(second)) return { text };
  const added = splitByAuthor({ ...second, type: 'text' }).map((one) => ({
    length: one.text.length,
    ...omitUndefined({ writtenBy: one.writtenBy }),
  }));
  const joinedTexts = [...(first.joinedTexts ?? []), ...added];
  return { text, ...omitUndefined({ writtenBy: first.writtenBy }), joinedTexts };
}

/** Names the author of a prompt. The user messages before its last answer are examples. */
export function attributePrompt<Message extends ChatMessage>(
  messages: readonly Message[],
  author: Author | undefined,
): Message[] {
  if (author === undefined) return [...messages];
  const upToUser = messages.slice(0, messages.findLastIndex(({ role }) => role === 'user') + 1);
  const start = upToUser.findLastIndex(({ role }) => role !== 'user') + 1;
  const ofExamples: Author = author === 'user' ? 'example' : author;
  return messages.map((message, index) => {
    if (message.role !== 'user' || message.writtenBy !== undefined) return message;
    return { ...message, writtenBy: index < start ? ofExamples : author };
  });
}

/** Returns the messages for a hook or a model. A message without authors stays the same object. */
export function removeAuthors(messages: readonly ChatMessage[]): ModelMessage[] {
  return messages.map((message) => {
    if (!hasAuthors(message)) return message;
    const { content } = message;
    return {
      ...omitAuthor(message),
      content: typeof content === 'string' ? content : content.map(omitAuthor),
    };
  }) as ModelMessage[];
}

/** Returns true if a user message, or one of its parts, names an author. */
export function hasAuthors(message: ChatMessage): boolean {
  if (message.role !== 'user') return false;
  return hasAuthor(message) || (typeof message.content !== 'string' && message.content.some(hasAuthor));
}

/** A replacer for `JSON.stringify`, which leaves out the authors. */
export function skipAuthors(key: string, value: unknown): unknown {
  return key === 'writtenBy' || key === 'joinedTexts' ? undefined : value;
}

function hasAuthor({ writtenBy, joinedTexts }: Authored): boolean {
  return writtenBy !== undefined || joinedTexts !== undefined;
}

function omitAuthor(value: Authored): object {
  if (!hasAuthor(value)) return value;
  const { writtenBy: _writtenBy, joinedTexts: _joinedTexts, ...rest } = value;
  return rest;
}
