/** A delegate with `remembers` forgets the conversation of a failed call. It must still know which writes of it stay. */
import type { ModelMessage } from 'ai';
import { formatAccount, isWhollyUndone } from '../../core/delegation/account';
import type { Remembering } from '../../core/delegation/types';
import { type CallStore, openCallStore } from '../../storage/calls/call-places';
import { readAccount } from '../../storage/calls/read-account';
import type { Authored } from '../../core/thread/records';
import { toMessages } from '../prompts/prompt';
import { wording } from '../../util/wording';

/** Matches the text that {@link withFailedCalls} adds. */
export const FAILED_CALLS_NOTE = /\[An earlier call of you has failed\. [^\n]*\]\n\n/g;

/** Starts the first user message with the account of the failed calls, unless they have left nothing behind. */
export async function withFailedCalls(
  prompt: string | ModelMessage[],
  remembering: Remembering | undefined,
  store: CallStore,
  isFromUser = false,
): Promise<string | ModelMessage[]> {
  if (remembering?.failed === undefined) return prompt;
  const account = await readAccount(remembering.failed, openCallStore(store));
  if (isWhollyUndone(account)) return prompt;
  const note = `${wording(`[An earlier call of you has failed. ${formatAccount(account).join(' ')}]`)}\n\n`;
  const messages = toMessages(prompt);
  const first = messages.find((message) => message.role === 'user');
  if (first === undefined) return prompt;
  const index = messages.indexOf(first);
  const nameAuthors = ({ length }: string): Authored =>
    isFromUser ? { writtenBy: 'cadre', joinedTexts: [{ length, writtenBy: 'user' }] } : {};
  if (typeof first.content === 'string')
    return messages.with(index, { ...first, content: note + first.content, ...nameAuthors(first.content) });
  const part = first.content.find((one) => one.type === 'text');
  const content = part
    ? first.content.with(first.content.indexOf(part), {
        ...part,
        text: note + part.text,
        ...nameAuthors(part.text),
      })
    : [{ type: 'text' as const, text: note, ...(isFromUser && { writtenBy: 'cadre' }) }, ...first.content];
  return messages.with(index, { ...first, content });
}
