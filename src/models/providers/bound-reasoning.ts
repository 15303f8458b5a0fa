/**
 * Continues a conversation whose earlier answers the provider refuses. For example, current Claude models bind each
 * thinking block to the instructions, tools and messages before it, and refuse a request in which these differ.
 *
 * 1. A refused request is repaired and sent again. The refusal is free, and this works on every host and under every
 *    name of a model. A request that the provider accepts is never changed.
 * 2. The answer to that request is marked. Later requests get the repair at once, so each cause leads to one refusal.
 *    Reasoning from the mark on is valid, and stays.
 */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
  LanguageModelV3Message,
  LanguageModelV3Prompt,
} from '@ai-sdk/provider';
import type { AgentContext } from '../../activities/agent-context';
import { valueAt } from '../../core/values/json';
import type { Ask } from '../output/answer-tool';
import {
  DROP_PICTURES,
  DROP_REASONING,
  DROP_STORED_ITEMS,
  REPAIRS,
  type Repair,
  readErrorText,
} from './history-repairs';

type Answer = LanguageModelV3GenerateResult;

/** Wraps `ask`: repairs earlier answers that the provider does not accept. */
export function withValidReasoning(ask: Ask): Ask {
  return async (params) => {
    const needed: Repair[] = [];
    for (;;) {
      try {
        return needed.reduce(withMark, await ask({ ...params, prompt: repairPrompt(params.prompt, needed) }));
      } catch (error) {
        const repair = findRepair(error, params);
        if (repair === undefined || needed.includes(repair)) throw error;
        needed.push(repair);
      }
    }
  };
}

/** Logs a decision if the model gave `answer` without its earlier reasoning. */
export function logDroppedReasoning({ content }: Answer, context: Pick<AgentContext, 'decide'>): void {
  const marks = content.flatMap(({ providerMetadata }) => Object.keys(providerMetadata?.['cadre'] ?? {}));
  if (![DROP_REASONING, DROP_STORED_ITEMS].some(({ mark }) => marks.includes(mark))) return;
  const rationale =
    'The provider no longer accepted the earlier reasoning, so the model continued without it';
  context.decide({ type: 'reasoningDropped', rationale });
}

/** Logs a decision if the model gave `answer` without the pictures of its tools. */
export function logDroppedPictures({ content }: Answer, context: Pick<AgentContext, 'decide'>): void {
  if (!content.some(({ providerMetadata }) => providerMetadata?.['cadre']?.[DROP_PICTURES.mark])) return;
  const rationale =
    'The provider refused the request, so the model continued without the pictures of its tools';
  context.decide({ type: 'promptShortened', rationale });
}

/** Applies the repairs that this request has needed, and those of earlier answers. */
function repairPrompt(prompt: LanguageModelV3Prompt, needed: readonly Repair[]): LanguageModelV3Prompt {
  const used = REPAIRS.filter(
    (repair) => needed.includes(repair) || prompt.some((message) => hasMark(message, repair)),
  );
  return used.reduce((messages, repair) => {
    const marked = messages.findLastIndex((message) => hasMark(message, repair));
    return repair.apply(messages, needed.includes(repair) ? messages.length : Math.max(0, marked));
  }, prompt);
}

function findRepair(error: unknown, params: LanguageModelV3CallOptions): Repair | undefined {
  if (!params.prompt.some(({ role }) => role === 'assistant')) return undefined;
  const text = readErrorText(error);
  const repair = REPAIRS.find(
    ({ refusal, canHelp }) => refusal.test(text) && (canHelp?.(params.prompt, error) ?? true),
  );
  return repair === DROP_REASONING && asksForError(params) ? undefined : repair;
}

function asksForError({ providerOptions }: LanguageModelV3CallOptions): boolean {
  return (
    valueAt(providerOptions, ['anthropic', 'thinking', 'blockBinding', 'prefixMismatchBehavior']) === 'error'
  );
}

/** Marks every part, since the AI SDK leaves some of them out of the next prompt. */
function withMark(answer: Answer, { mark }: Repair): Answer {
  const content = answer.content.map((part) => {
    const cadre = { ...part.providerMetadata?.['cadre'], [mark]: true };
    return { ...part, providerMetadata: { ...part.providerMetadata, cadre } };
  });
  return { ...answer, content };
}

function hasMark(message: LanguageModelV3Message, { mark }: Repair): boolean {
  if (message.role !== 'assistant') return false;
  return message.content.some(({ providerOptions }) => providerOptions?.['cadre']?.[mark] === true);
}
