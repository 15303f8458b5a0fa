import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import { filesIn } from '../../core/values/stored-file';
import { withFileContents } from './file-parts';
import { type DataPart, type MessageFunction, PromptFunctions } from './prompt-functions';
import { load } from '../../storage/stored-values';
import { type InputSources, formatInput, readAuthors } from './input-text';
import { withOpening } from '../../storage/transcript/view';
import { HANDED_OVER } from '../../storage/transcript/as-text';
import { hasCassette, userText, wording } from '../../util/wording';

/** The prompt of a step without a goal, an instruction and an input. Providers refuse an empty message. */
export const EMPTY_PROMPT = 'Follow your instructions.';

/** Returns the start of an agent's conversation: the result of its function `prompt`, or the default prompt. */
export async function buildPrompt<Input>(
  { name, prompt }: { readonly name: string; readonly prompt?: MessageFunction<Input> },
  input: Input,
  context: AgentContext,
  dataParts?: readonly DataPart[],
): Promise<string | ModelMessage[]> {
  const earlier = context.conversation && (await load(context.artifacts, context.conversation));
  if (prompt === undefined) {
    const text = stepPrompt(input, { ...context, ...readAuthors(input, context) }, earlier);
    const files = filesIn(input);
    if (files.length === 0) return text;
    return withFileContents(
      [{ role: 'user', content: [{ type: 'text', text }, ...files] }],
      context.artifacts,
    );
  }
  const given = await new PromptFunctions(name, input, context).messages(prompt, dataParts);
  // After a handoff, the function may quote the conversation, which has texts of Cadre.
  if (earlier === undefined) markUserTexts(given);
  const messages = await withFileContents(given, context.artifacts);
  return earlier === undefined ? messages : withOpening(`${earlier}\n\n${wording(HANDED_OVER)}`, messages);
}

/** Like {@link buildPrompt}, for a call with `conversation`. A plain text is the user's message, as in a thread. */
export async function buildMessage<Input>(
  speaker: { readonly name: string; readonly prompt?: MessageFunction<Input> },
  input: Input,
  context: AgentContext,
): Promise<ModelMessage[]> {
  const isPlain = typeof input === 'string' && input.trim() !== '' && context.instruction === '';
  // The marks of untrusted text would tell the model to ignore the request. The trust rule still applies.
  if (speaker.prompt === undefined && isPlain) return [{ role: 'user', content: userText(input) }];
  // The goal is not a part of the message that the code has passed on.
  return toMessages(
    await buildPrompt(speaker, input, speaker.prompt ? context : { ...context, generatedGoal: true }),
  );
}

/**
 * Returns the default prompt of a step: the goal, the step's instruction and its input. Untrusted outputs of other
 * steps in the input get marks. A generated goal is left out, because it quotes the input
 * of the task. After a handoff, the `conversation` so far replaces goal and instruction.
 */
export function stepPrompt(
  input: unknown,
  {
    goal,
    generatedGoal,
    instruction,
    ...sources
  }: Pick<AgentContext, 'goal' | 'generatedGoal' | 'instruction'> & InputSources,
  conversation?: string,
  showsInstruction = instruction !== '',
): string {
  const inputs = formatInput(input, sources);
  if (conversation !== undefined) return [conversation, wording(HANDED_OVER), ...inputs].join('\n\n');
  const opening = generatedGoal === true ? [] : [wording(`Goal: ${goal}`, { goal })];
  const part = showsInstruction ? [wording(`Your part of it: ${instruction}`, { instruction })] : [];
  return [...opening, ...part, ...inputs].join('\n\n') || wording(EMPTY_PROMPT);
}

/** Tells a cassette that the user's code has made these messages. */
export function markUserTexts(messages: readonly ModelMessage[]): void {
  if (!hasCassette()) return;
  for (const { content } of messages) {
    if (typeof content === 'string') userText(content);
    else for (const part of content) if (part.type === 'text') userText(part.text);
  }
}

export function toMessages(prompt: string | ModelMessage[]): ModelMessage[] {
  return typeof prompt === 'string' ? [{ role: 'user', content: prompt }] : prompt;
}
