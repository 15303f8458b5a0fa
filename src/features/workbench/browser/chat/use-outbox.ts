/**
 * Keeps each message in the tab until the server has accepted it.
 *
 * 1. A message is pending while its request is open, and unsent if that request has failed or a reload has ended it.
 * 2. An unsent message may have arrived after all. It keeps its id, so the thread accepts it only once.
 */
import { useLayoutEffect, useState } from 'preact/hooks';
import { useKept } from '../data/use-kept';
import { listFiles, omitFileContent } from './draft';
import { type Chat, type Message, readText, watchAccepted } from './open-chat';
import { type OutgoingMessage, sendDraft } from './send-draft';

export interface Outbox {
  /** Ids of the pending messages. */
  readonly pending: readonly string[];
  readonly unsent: readonly OutgoingMessage[];
  /** Waits for the answer. Returns the reason if no answer starts. */
  readonly send: (message: OutgoingMessage) => Promise<Error | undefined>;
  readonly remove: (id: string) => void;
}

const NONE: readonly OutgoingMessage[] = [];

/** `waiting`: the messages that wait for their turn. */
export function useOutbox(chat: Chat, waiting: readonly Message[]): Outbox {
  const [kept, setKept] = useKept(`chat outbox ${chat.id}`, NONE, (all) =>
    all.map((one) => ({ ...one, draft: omitFileContent(one.draft) })),
  );
  const [requested, setRequested] = useState<readonly string[]>([]);
  const remove = (id: string): void => setKept((all) => all.filter((one) => one.id !== id));
  const keep = (message: OutgoingMessage): void =>
    setKept((all) => [...all.filter(({ id }) => id !== message.id), message]);
  const ended = kept.filter(({ id }) => !requested.includes(id));
  const arrived = ended.filter((one) => [...chat.messages, ...waiting].some((shown) => isSame(one, shown)));
  useLayoutEffect(() => watchAccepted(remove), [chat]);
  useLayoutEffect(() => {
    for (const { id } of arrived) remove(id);
  });
  const send = async (message: OutgoingMessage): Promise<Error | undefined> => {
    const { id } = message;
    setRequested((ids) => [...ids, id]);
    keep(message);
    try {
      const refusal = await sendDraft(chat, message);
      // The handler may still refuse a file after it has responded.
      if (refusal !== undefined) keep(message);
      return refusal;
    } finally {
      setRequested((ids) => ids.toSpliced(ids.indexOf(id), 1));
    }
  };
  return {
    pending: kept.flatMap(({ id }) => (requested.includes(id) ? [id] : [])),
    unsent: ended.filter((one) => !arrived.includes(one)),
    send,
    remove,
  };
}

/** An edit has the id of the message that it replaces, so its content decides. */
function isSame({ id, draft }: OutgoingMessage, shown: Message): boolean {
  if (shown.id !== id) return false;
  if (draft.replaces === undefined) return true;
  const names = [draft.files, listFiles(shown)].map((files) =>
    files.map(({ filename }) => filename).join('/'),
  );
  return readText(shown) === draft.text && names[0] === names[1];
}
