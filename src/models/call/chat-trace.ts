/** Describes calls of language models with the attributes and message format of the GenAI conventions. */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3Content,
  LanguageModelV3FinishReason,
  LanguageModelV3GenerateResult,
  LanguageModelV3Message,
  LanguageModelV3ToolResultOutput,
} from '@ai-sdk/provider';
import type { CallTrace } from '../../activities/telemetry/call-trace';

type Part = Exclude<LanguageModelV3Message['content'], string>[number] | LanguageModelV3Content;

/** Finish reasons in the GenAI conventions, if they differ from the AI SDK's. */
const FINISH_REASONS = new Map([
  ['tool-calls', 'tool_call'],
  ['content-filter', 'content_filter'],
]);

export function chatTrace(params: LanguageModelV3CallOptions): CallTrace<LanguageModelV3GenerateResult> {
  return {
    request: () => ({
      attributes: {
        'gen_ai.request.max_tokens': params.maxOutputTokens,
        'gen_ai.request.temperature': params.temperature,
        'gen_ai.request.top_p': params.topP,
      },
      content: () => ({ 'gen_ai.input.messages': params.prompt.map(messageOf) }),
    }),
    result: ({ content, finishReason, response, usage }) => ({
      attributes: {
        'gen_ai.response.id': response?.id,
        'gen_ai.response.model': response?.modelId,
        'gen_ai.response.finish_reasons': [finishReasonOf(finishReason)],
        'gen_ai.usage.cache_write.input_tokens': usage.inputTokens.cacheWrite,
        'gen_ai.usage.reasoning.output_tokens': usage.outputTokens.reasoning,
      },
      content: () => ({
        'gen_ai.output.messages': [
          { role: 'assistant', parts: content.map(partOf), finish_reason: finishReasonOf(finishReason) },
        ],
      }),
    }),
  };
}

function finishReasonOf({ unified }: LanguageModelV3FinishReason): string {
  return FINISH_REASONS.get(unified) ?? unified;
}

function messageOf({ role, content }: LanguageModelV3Message): object {
  return { role, parts: typeof content === 'string' ? [{ type: 'text', content }] : content.map(partOf) };
}

/** Files and other parts are reduced to their type. */
function partOf(part: Part): object {
  if (part.type === 'text' || part.type === 'reasoning') return { type: part.type, content: part.text };
  if (part.type === 'tool-call')
    return { type: 'tool_call', id: part.toolCallId, name: part.toolName, arguments: part.input };
  if (part.type === 'tool-result')
    return {
      type: 'tool_call_response',
      id: part.toolCallId,
      response: 'output' in part ? omitFiles(part.output) : part.result,
    };
  return { type: part.type };
}

function omitFiles(output: LanguageModelV3ToolResultOutput): object {
  if (output.type !== 'content') return output;
  return {
    ...output,
    value: output.value.map((part) => (part.type === 'text' ? part : { type: part.type })),
  };
}
