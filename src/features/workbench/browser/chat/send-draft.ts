import { omitUndefined } from '../../../../core/values/omit-undefined';
import type { Draft } from './draft';
import type { Chat } from './open-chat';

export interface TurnSettings {
  readonly context: object | undefined;
  readonly tenant: string | undefined;
  /** True: replaced turns are undone first. */
  readonly undo: boolean;
}

export interface OutgoingMessage {
  /** The thread accepts one new message per id. An edit has the id of the message that it replaces. */
  readonly id: string;
  readonly draft: Draft;
  readonly settings: TurnSettings;
}

/** Sends a message, and waits for its answer. If no answer starts, restores the thread's messages and returns the reason. */
export async function sendDraft(
  chat: Chat,
  { id, draft: { text, files, replaces }, settings }: OutgoingMessage,
): Promise<Error | undefined> {
  const before = chat.messages;
  const scope = omitUndefined({ context: settings.context, tenant: settings.tenant });
  const metadata = Object.keys(scope).length === 0 ? {} : { metadata: scope };
  const parts = [
    ...files.map(({ position: _position, ...file }) => file),
    ...(text.trim() === '' ? [] : [{ type: 'text' as const, text }]),
  ];
  const message = { id, role: 'user' as const, parts, ...metadata };
  if (replaces === undefined) await chat.sendMessage(message, { body: settings });
  else {
    // The handler would take an edit without changes for a repeated request, but the code may have changed.
    chat.messages = before.map((one) => (one.id === replaces ? message : one));
    await chat.regenerate({ messageId: replaces, body: settings });
  }
  const { error } = chat;
  if (error === undefined || chat.lastMessage?.role !== 'user') return undefined;
  chat.messages = before;
  chat.clearError();
  return error;
}
