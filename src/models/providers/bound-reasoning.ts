/**
 * Continues a conversation with Claude after its beginning has changed. Current models bind each thinking block
 * to the instructions, tools and messages before it, and refuse a request in which these differ.
 *
 * 1. A refused request is sent again without reasoning. The refusal is free, and this works on every host.
 *    Anthropic's `drop_block` does not: it needs a beta header, and has another name on Bedrock.
 * 2. The answer to that request is marked. Later requests leave out the reasoning before the last mark, so the
 *    newer blocks stay valid, and each change causes one refusal.
 */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
  LanguageModelV3Message,
  LanguageModelV3Prompt,
} from '@ai-sdk/provider';
import type { AgentContext } from '../../activities/agent-context';
import { isRecord, valueAt } from '../../core/json';
import type { Ask } from '../output/answer-tool';
import { withoutReasoning } from '../../storage/transcript/reasoning';

type Answer = LanguageModelV3GenerateResult;

const MARK = 'reasoningDropped';
const INVALID_SIGNATURE =
  /invalid \W*signature\W* in \W*(redacted_)?thinking|bound to a different conversation/i;

/** Wraps `ask`: leaves out reasoning that the provider no longer accepts. */
export function withValidReasoning(ask: Ask): Ask {
  return async (params) => {
    const { prompt } = params;
    const marked = prompt.findLastIndex(isMarked);
    try {
      return await ask(
        marked === -1 ? params : { ...params, prompt: withoutReasoningBefore(prompt, marked) },
      );
    } catch (error) {
      if (!refusesReasoning(error) || asksForError(params)) throw error;
      return withMark(await ask({ ...params, prompt: withoutReasoningBefore(prompt, prompt.length) }));
    }
  };
}

/** Logs a decision if the model gave `answer` without its earlier reasoning. */
export function logDroppedReasoning({ content }: Answer, context: Pick<AgentContext, 'decide'>): void {
  if (!content.some(({ providerMetadata }) => providerMetadata?.['cadre']?.[MARK] === true)) return;
  const rationale =
    'The instructions, tools or earlier messages had changed, so the model continued without its earlier reasoning';
  context.decide({ type: 'reasoningDropped', rationale });
}

/** Gateways repeat the provider's message in the body, or in an error event of the stream. */
function refusesReasoning(error: unknown): boolean {
  if (!isRecord(error)) return false;
  return INVALID_SIGNATURE.test(JSON.stringify([error['message'], error['responseBody'], error['data']]));
}

function asksForError({ providerOptions }: LanguageModelV3CallOptions): boolean {
  return (
    valueAt(providerOptions, ['anthropic', 'thinking', 'blockBinding', 'prefixMismatchBehavior']) === 'error'
  );
}

/** Marks every part, since the AI SDK leaves some of them out of the next prompt. */
function withMark(answer: Answer): Answer {
  const content = answer.content.map((part) => {
    const cadre = { ...part.providerMetadata?.['cadre'], [MARK]: true };
    return { ...part, providerMetadata: { ...part.providerMetadata, cadre } };
  });
  return { ...answer, content };
}

function isMarked(message: LanguageModelV3Message): boolean {
  if (message.role !== 'assistant') return false;
  return message.content.some(({ providerOptions }) => providerOptions?.['cadre']?.[MARK] === true);
}

function withoutReasoningBefore(prompt: LanguageModelV3Prompt, end: number): LanguageModelV3Prompt {
  return prompt.flatMap((message, index) => (index < end ? withoutReasoning(message) : [message]));
}
