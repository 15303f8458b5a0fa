/** Compares the messages of a page with its thread. */
import type { PageMessage } from './followed-chat';
import { type ThreadEvent, markAnswer } from './protocol';

const ENDS: readonly unknown[] = ['completed', 'failed', 'cancelled'];

export function readMetadata(message: object | undefined): {
  readonly status?: string;
  readonly undone?: readonly string[];
} {
  return (Reflect.get(message ?? {}, 'metadata') ?? {}) as object;
}

export function hasEnded(message: PageMessage): boolean {
  return message.role === 'assistant' && ENDS.includes(readMetadata(message).status);
}

/** Returns true if the last message repeats the one whose answer has just failed or was stopped. */
export function isSentAgain(messages: readonly PageMessage[]): boolean {
  const { status } = readMetadata(messages.at(-2));
  const last = messages.at(-1);
  const isRepeated = last?.role === 'user' && last.id === messages.at(-3)?.id;
  return isRepeated && (status === 'failed' || status === 'cancelled');
}

/** Returns the marks of the last `length` ended answers. */
export function readPosition(messages: readonly PageMessage[], length: number): string[] {
  return messages
    .filter(hasEnded)
    .slice(-length)
    .map((message) => markAnswer(message.id, readMetadata(message).undone?.length ?? 0));
}

/**
 * Returns the messages of the page after `event`. Messages that the app has only put on the page, such as a greeting, stay.
 * `sent`: the ids of the user's messages that the page has sent or received.
 */
export function mergeMessages(
  page: readonly PageMessage[],
  event: ThreadEvent,
  sent: ReadonlySet<string>,
): PageMessage[] {
  const start = page.findIndex(({ id }) => id === event.after) + 1;
  const [agreed, rest] = [page.slice(0, start), page.slice(start)];
  const find = (list: readonly PageMessage[], id: string | undefined): PageMessage | undefined =>
    list.find((one) => one.id === id);
  const merged = event.messages.map((message) => preferOwn(find(rest, message.id), message));
  let place = 0;
  for (const [index, message] of rest.entries()) {
    const known = merged.findIndex(({ id }) => id === message.id);
    const answer = rest.slice(index).find(({ role }) => role !== 'user');
    const isOfThread =
      sent.has(message.id) || answer === undefined || readMetadata(answer).status !== undefined;
    if (known >= 0) place = known + 1;
    else if (!isOfThread && message.id !== event.running) merged.splice(place++, 0, message);
  }
  const running = rest.filter(({ id }) => id === event.running).slice(-1);
  return [...agreed.map((message) => find(event.changed, message.id) ?? message), ...merged, ...running];
}

/** The page's own copy of a user's message has the content of its files. */
export function preferOwn(own: PageMessage | undefined, stored: PageMessage): PageMessage {
  return own?.role === 'user' && describeContent(own) === describeContent(stored) ? own : stored;
}

function describeContent({ parts }: PageMessage): string {
  const isFile = (part: object): boolean => /^(data-)?file$/.test(String(Reflect.get(part, 'type')));
  const others = parts.filter((part) => !isFile(part));
  return JSON.stringify([
    parts.length,
    others.map((part): unknown => Reflect.get(part, 'text') ?? Reflect.get(part, 'data')),
  ]);
}
