import type { ModelMessage } from 'ai';
import type { AgentContext } from '../activities/agent-context';
import { filesIn } from '../core/values/stored-file';
import { isRecord } from '../core/values/json';
import { WORKFLOW_CODE } from '../core/task/step-inputs';
import { withFileContents } from './file-parts';
import { type DataPart, type MessageFunction, PromptFunctions } from './prompt-functions';
import { load } from '../storage/stored-values';
import { untrusted } from '../util/untrusted';
import { withOpening } from '../storage/transcript/view';
import { HANDED_OVER } from '../storage/transcript/as-text';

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
    const text = stepPrompt(input, context, earlier);
    const files = filesIn(input);
    if (files.length === 0) return text;
    return withFileContents(
      [{ role: 'user', content: [{ type: 'text', text }, ...files] }],
      context.artifacts,
    );
  }
  const given = await new PromptFunctions(name, input, context).messages(prompt, dataParts);
  const messages = await withFileContents(given, context.artifacts);
  return earlier === undefined ? messages : withOpening(`${earlier}\n\n${HANDED_OVER}`, messages);
}

/** Like {@link buildPrompt}, for a call with `conversation`. A plain text is the user's message, as in a thread. */
export async function buildMessage<Input>(
  speaker: { readonly name: string; readonly prompt?: MessageFunction<Input> },
  input: Input,
  context: AgentContext,
): Promise<ModelMessage[]> {
  const isPlain = typeof input === 'string' && input.trim() !== '' && context.instruction === '';
  // The marks of untrusted text would tell the model to ignore the request. The trust rule still applies.
  if (speaker.prompt === undefined && isPlain) return [{ role: 'user', content: input }];
  // The goal is not a part of the message that the code has passed on.
  return toMessages(
    await buildPrompt(speaker, input, speaker.prompt ? context : { ...context, generatedGoal: true }),
  );
}

/**
 * Returns the default prompt of a step: the goal, the step's instruction and its input. Outputs of other
 * steps in the input are marked as untrusted text. A generated goal is left out, because it quotes the input
 * of the task. After a handoff, the `conversation` so far replaces goal and instruction.
 */
export function stepPrompt(
  input: unknown,
  {
    goal,
    generatedGoal,
    instruction,
    inputFrom,
  }: Pick<AgentContext, 'goal' | 'generatedGoal' | 'instruction' | 'inputFrom'>,
  conversation?: string,
  showsInstruction = instruction !== '',
): string {
  if (conversation !== undefined)
    return [conversation, HANDED_OVER, ...inputText(input, inputFrom)].join('\n\n');
  const opening = generatedGoal === true ? [] : [`Goal: ${goal}`];
  const part = showsInstruction ? [`Your part of it: ${instruction}`] : [];
  return [...opening, ...part, ...inputText(input, inputFrom)].join('\n\n') || EMPTY_PROMPT;
}

function inputText(input: unknown, inputFrom: readonly string[]): string[] {
  const needs = listNeeds(input);
  if (needs !== undefined) {
    return Object.entries(needs).map(
      ([step, output]) => `Output of step ${step}:\n${untrusted(`step ${step}`, toText(output))}`,
    );
  }
  if (input === undefined || input === null) return [];
  if (inputFrom.length === 0) return [`Input:\n${toText(input)}`];
  return [`Input:\n${untrusted(describeOrigin(inputFrom), toText(input))}`];
}

function describeOrigin(inputFrom: readonly string[]): string {
  const steps = inputFrom.filter((step) => step !== WORKFLOW_CODE);
  if (steps.length === 0) return WORKFLOW_CODE;
  return `${steps.length === 1 ? 'step' : 'steps'} ${steps.join(', ')}`;
}

/**
 * Returns the outputs of earlier steps in a default input. A step gets the default input
 * `{ goal, instruction, needs }` if the plan sets none.
 */
function listNeeds(input: unknown): Record<string, unknown> | undefined {
  if (!isRecord(input) || Object.keys(input).join() !== 'goal,instruction,needs') return undefined;
  return isRecord(input['needs']) ? input['needs'] : undefined;
}

function toText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

export function toMessages(prompt: string | ModelMessage[]): ModelMessage[] {
  return typeof prompt === 'string' ? [{ role: 'user', content: prompt }] : prompt;
}
