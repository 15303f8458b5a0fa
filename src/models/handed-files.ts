/** Passes the files of a conversation on in a handoff. Their references travel next to that of its text. */
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../activities/agent-context';
import { type StoredFile, filesIn } from '../core/values/stored-file';
import type { Stored } from '../core/values/stored';
import { storedFilesOf, withFileContents } from './file-parts';

/** Adds the files of `messages` to their stored text. */
export function withFilesOf(
  messages: readonly ModelMessage[],
  text: Stored<string>,
): Stored<string> & { readonly files?: readonly StoredFile[] } {
  const files = storedFilesOf(messages);
  return files.length === 0 ? text : { ...text, files };
}

/** Adds the handed files to the first message of `prompt`, unless the prompt has them. Throws ArtifactMissing. */
export function withHandedFiles(
  prompt: string | ModelMessage[],
  { conversation, artifacts }: Pick<AgentContext, 'conversation' | 'artifacts'>,
): Promise<string | ModelMessage[]> {
  return withFiles(prompt, filesIn(conversation), artifacts);
}

/** Like {@link withHandedFiles}, for any `given` files. */
export async function withFiles(
  prompt: string | ModelMessage[],
  given: readonly StoredFile[],
  artifacts: AgentContext['artifacts'],
): Promise<string | ModelMessage[]> {
  const messages: ModelMessage[] = typeof prompt === 'string' ? [{ role: 'user', content: prompt }] : prompt;
  const present = new Set(storedFilesOf(messages).map(({ artifact }) => artifact));
  const files = given.filter(({ artifact }) => !present.has(artifact));
  // After a handoff, the first message is a user message with the text of the conversation.
  const [first, ...rest] = messages;
  if (files.length === 0 || first?.role !== 'user') return prompt;
  const { content } = first;
  const parts = typeof content === 'string' ? [{ type: 'text', text: content } as const] : content;
  return withFileContents([{ ...first, content: [...parts, ...files] }, ...rest], artifacts);
}
