/** Requests that OpenRouter refuses. It translates them for the model's maker, and passes on the maker's errors. */
import { isRecord, valueAt } from '../../../core/values/json';
import { anthropicError } from '../anthropic';
import { SIGNS_IN_DETAILS } from '../openai';
import { BadRequest, type ScriptedRequest, listOf, partTypesOf, textOf } from '../request';
import { ANTHROPIC, checkToolChoice } from './anthropic-rules';
import { type BoundThinking, checkBoundThinking } from './bound-thinking';
import { GOOGLE } from './google-rules';
import { answersWithCalls, checkClaudeIds } from './history-rules';
import { OPENAI } from './openai-rules';
import { type ProviderRules, lacks } from './provider-rules';
import { googleRefusal, openrouterRefusal } from './refusals';
import { checkClaudeSchemas } from './schema-rules';

type Fields = Readonly<Record<string, unknown>>;

/** Inputs that a model must support. OpenRouter converts PDFs to text for models that cannot read them. */
const INPUTS: Readonly<Record<string, string>> = {
  image_url: 'image',
  input_audio: 'audio',
  video_url: 'video',
};

export const OPENROUTER: ProviderRules = {
  name: 'openrouter',
  retired: (model) => openrouterRefusal(`No endpoints found for ${model}.`, 404),
  loneSurrogate: (half, index, model) => passOn(model, makerOf(model).loneSurrogate(half, index, model)),
  unpairedTools: (unpaired, request) =>
    passOn(request.model, makerOf(request.model).unpairedTools(unpaired, request)),
  check: (request, { efforts = [], inputs }) => {
    const { model, body } = request;
    // OpenRouter replaces other unsupported efforts by the nearest one.
    if (isReasoningOff(body) && efforts.length > 0 && !efforts.includes('none')) {
      throw openrouterRefusal('Reasoning is mandatory for this endpoint and cannot be disabled.');
    }
    const input = partTypesOf(body)
      .map((type) => INPUTS[type])
      .find((one) => lacks(inputs, one));
    if (input !== undefined) throw openrouterRefusal(`No endpoints found that support ${input} input`, 404);
    if (SIGNS_IN_DETAILS.test(model) && !answersWithCalls(body).every(isSigned))
      throw passOn(
        model,
        googleRefusal('Function call is missing a thought_signature in functionCall parts.'),
      );
    return makerOf(model) === ANTHROPIC ? checkClaude(request) : {};
  },
};

function makerOf(model: string): ProviderRules {
  return [ANTHROPIC, GOOGLE].find(({ name }) => model.startsWith(`${name}/`)) ?? OPENAI;
}

/** Wraps an error of the model's maker. */
function passOn(model: string, { message, response: { body } }: BadRequest): BadRequest {
  const raw = body === undefined ? anthropicError(400, message) : JSON.stringify(body);
  const provider = { anthropic: 'Anthropic', google: 'Google' }[makerOf(model).name] ?? 'OpenAI';
  return openrouterRefusal('Provider returned error', 400, { raw, provider_name: provider });
}

function isReasoningOff(body: Fields): boolean {
  const effort = valueAt(body, ['reasoning', 'effort']) ?? body['reasoning_effort'];
  return effort === 'none' || valueAt(body, ['reasoning', 'enabled']) === false;
}

function isSigned({ reasoning_details: details }: Fields): boolean {
  return listOf(details).some((detail) => valueAt(detail, ['format']) === 'google-gemini-v1');
}

/** Checks the ids, the schemas, the tool choice and the `reasoning_details`. No setting drops thinking here. */
function checkClaude(request: ScriptedRequest): BoundThinking {
  const { model, body } = request;
  const { tool_choice: choice } = body;
  const claude = model.replace('anthropic/', '').replaceAll('.', '-');
  try {
    checkClaudeIds(request);
    checkClaudeSchemas(request);
    checkToolChoice(claude, choice === 'required' || isRecord(choice) ? 'any' : choice);
    return checkBoundThinking({ model: claude, ...toAnthropic(body) }, []);
  } catch (error) {
    throw error instanceof BadRequest ? passOn(model, error) : error;
  }
}

/** Translates the fields that thinking is bound to. */
function toAnthropic(body: Fields): Fields {
  const { messages, tools } = body;
  const sent = listOf(messages).filter(isRecord);
  const isSystem = ({ role }: Fields): boolean => role === 'system' || role === 'developer';
  return {
    thinking: { type: isReasoningOff(body) ? 'disabled' : 'adaptive' },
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
