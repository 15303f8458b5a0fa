import type { FileUIPart } from 'ai';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { type Chat, type Message, readText } from './open-chat';

export interface Draft {
  readonly text: string;
  readonly files: readonly FileUIPart[];
  /** Id of the message that is edited. */
  readonly replaces?: string;
}

export interface TurnSettings {
  readonly context: object | undefined;
  readonly tenant: string | undefined;
  /** True: replaced turns are undone first. */
  readonly undo: boolean;
}

export const EMPTY_DRAFT: Draft = { text: '', files: [] };

export function toDraft(message: Message): Draft {
  return {
    text: readText(message),
    files: message.parts.filter((part) => part.type === 'file'),
    replaces: message.id,
  };
}

/** Files would fill the browser's storage. */
export function omitFiles(draft: Draft): Draft {
  return { ...draft, files: [] };
}

/** Puts the person's withdrawn messages in front of a draft. */
export function restoreMessages(withdrawn: readonly Message[], draft: Draft): Draft {
  const own = withdrawn.filter(({ metadata }) => metadata?.notice === undefined);
  if (own.length === 0) return draft;
  const drafts = [...own.map(toDraft), draft];
  return {
    ...draft,
    text: drafts.flatMap(({ text }) => text || []).join('\n\n'),
    files: drafts.flatMap(({ files }) => files),
  };
}

/** Sends a message, and waits for its answer. If no answer starts, restores the thread's messages and returns the reason. */
export async function sendDraft(
  chat: Chat,
  draft: Draft,
  settings: TurnSettings,
): Promise<Error | undefined> {
  const { text, files, replaces } = draft;
  const before = chat.messages;
  const scope = omitUndefined({ context: settings.context, tenant: settings.tenant });
  const metadata = Object.keys(scope).length === 0 ? {} : { metadata: scope };
  const parts = [...files, ...(text.trim() === '' ? [] : [{ type: 'text' as const, text }])];
  if (replaces === undefined) await chat.sendMessage({ parts, ...metadata }, { body: settings });
  else {
    // The handler would take an edit without changes for a repeated request, but the code may have changed.
    chat.messages = before.map((one) =>
      one.id === replaces ? { id: replaces, role: 'user', parts, ...metadata } : one,
    );
    await chat.regenerate({ messageId: replaces, body: settings });
  }
  const { error } = chat;
  if (error === undefined || chat.lastMessage?.role !== 'user') return undefined;
  chat.messages = before;
  chat.clearError();
  return error;
}
