/** Reproduces the default prompt of 0.3.0. Ids of conversations and keys of calls contain its hash. */
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import type { MessageFunction } from '../prompts/prompt-functions';
import { load } from '../../storage/stored-values';
import { readAuthors } from '../prompts/input-text';
import { stepPrompt } from '../prompts/prompt';

/**
 * Returns the default prompt of 0.3.0, which had a line for an empty instruction, and marks for every step in the
 * input. Undefined if today's is the same.
 */
export async function buildEarlierPrompt<Input>(
  { prompt }: { readonly prompt?: MessageFunction<Input> },
  input: Input,
  context: AgentContext,
): Promise<string | undefined> {
  const { conversation, instruction, artifacts } = context;
  const hasFewerMarks = readAuthors(input, context).authors !== undefined;
  const lacksLine = instruction === '' && conversation === undefined;
  if (prompt !== undefined || !(hasFewerMarks || lacksLine)) return undefined;
  return stepPrompt(input, context, conversation && (await load(artifacts, conversation)), true);
}

/** Replaces the text of a default prompt, and keeps its files. */
export function replacePromptText(
  opening: readonly ModelMessage[],
  text: string | undefined,
): readonly ModelMessage[] {
  const [first] = opening;
  if (text === undefined || first?.role !== 'user') return opening;
  const { content } = first;
  return [
    { ...first, content: typeof content === 'string' ? text : content.with(0, { type: 'text', text }) },
  ];
}
