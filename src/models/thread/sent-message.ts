/** Prepares a user's message for the agent's `prompt`, and completes the result. New and imported messages share this. */
import type { ModelMessage } from 'ai';
import type { SentText } from '../../core/thread/records';
import { type PagePart, isDataPart } from '../../core/thread/user-message';
import { partsOf } from '../../storage/thread/earlier-turns';
import type { DataPart } from '../prompts/prompt-functions';

export function listDataParts({ ui }: SentText): DataPart[] {
  return (ui?.parts ?? []).filter((part): part is PagePart & DataPart => isDataPart(part));
}

/** Adds `parts` to the last message if that is the user's, and otherwise as a new one. */
export function withAttachments(messages: ModelMessage[], parts: readonly object[]): ModelMessage[] {
  if (parts.length === 0) return messages;
  const last = messages.at(-1);
  return last?.role === 'user'
    ? [...messages.slice(0, -1), fromUser([...partsOf(last), ...parts])]
    : [...messages, fromUser(parts)];
}

export function fromUser(content: readonly object[]): ModelMessage {
  return { role: 'user', content } as ModelMessage;
}
