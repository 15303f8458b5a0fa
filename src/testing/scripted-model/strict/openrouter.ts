/** Checks requests to OpenRouter, which translates them for the model's provider and passes on its errors. */
import { isRecord } from '../../../core/json';
import { anthropicError } from '../anthropic';
import { BadRequest, listOf, textOf } from '../request';
import { type BoundThinking, checkBoundThinking } from './bound-thinking';

type Fields = Readonly<Record<string, unknown>>;

/** Checks the `reasoning_details` of a request for Claude. This API has no setting that drops thinking. */
export function checkReasoningDetails(body: Fields): BoundThinking {
  try {
    return checkBoundThinking(toAnthropic(body), []);
  } catch (error) {
    if (!(error instanceof BadRequest)) throw error;
    const metadata = { raw: anthropicError(400, error.message), provider_name: 'Anthropic' };
    throw new BadRequest(error.message, {
      body: { error: { message: 'Provider returned error', code: 400, metadata } },
    });
  }
}

/** Translates the fields that thinking is bound to. */
function toAnthropic({ model, messages, tools, reasoning, reasoning_effort: effort }: Fields): Fields {
  const sent = listOf(messages).filter(isRecord);
  const isSystem = ({ role }: Fields): boolean => role === 'system' || role === 'developer';
  const isOff = (isRecord(reasoning) ? reasoning['effort'] : effort) === 'none';
  return {
    model: textOf(model).replace('anthropic/', '').replaceAll('.', '-'),
    thinking: { type: isOff ? 'disabled' : 'adaptive' },
    system: sent.filter(isSystem).flatMap(({ content }) => partsOf(content)),
    tools,
    messages: sent.filter((message) => !isSystem(message)).map(toMessage),
  };
}

function toMessage({ role, content, tool_calls, tool_call_id, reasoning_details }: Fields): Fields {
  if (role === 'tool') {
    return { role: 'user', content: [{ type: 'tool_result', tool_use_id: tool_call_id, content }] };
  }
  const thinking = listOf(reasoning_details)
    .filter(isRecord)
    .filter(({ type }) => type === 'reasoning.text')
    .map(({ text, signature }) => ({ type: 'thinking', thinking: text, signature }));
  return { role, content: [...thinking, ...partsOf(content), ...listOf(tool_calls)] };
}

function partsOf(content: unknown): readonly unknown[] {
  return textOf(content) === '' ? listOf(content) : [{ type: 'text', text: content }];
}
