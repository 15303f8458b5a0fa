/** Requests that OpenAI's Responses and Chat Completions APIs refuse. */
import { valueAt } from '../../../core/values/json';
import type { ModelFacts } from '../../../models/model-facts';
import { type ScriptedRequest, partTypesOf, textOf } from '../request';
import { checkToolCalls } from './history-rules';
import { type ProviderRules, lacks } from './provider-rules';
import { openaiRefusal } from './refusals';
import { checkOpenaiSchemas } from './schema-rules';

/** The input that a model must support for each type of content part. */
const INPUTS: Readonly<Record<string, string>> = {
  image_url: 'image',
  input_image: 'image',
  file: 'pdf',
  input_file: 'pdf',
  input_audio: 'audio',
};

export const OPENAI: ProviderRules = {
  name: 'openai',
  retired: (model) =>
    openaiRefusal(
      `The model \`${model}\` has been deprecated, learn more here: https://platform.openai.com/docs/deprecations`,
      null,
      'model_not_found',
      404,
    ),
  loneSurrogate: () =>
    openaiRefusal(
      'Invalid body: failed to parse JSON value. Please check the value to ensure it is valid JSON.',
      null,
      'invalid_json',
    ),
  unpairedTools: ({ kind, ids }, request) => {
    const messages = isResponses(request)
      ? {
          calls: `No tool output found for function call ${ids[0]}.`,
          results: `No tool call found for function call output with call_id ${ids[0]}.`,
        }
      : {
          calls: `An assistant message with 'tool_calls' must be followed by tool messages responding to each 'tool_call_id'. The following tool_call_ids did not have response messages: ${ids.join(', ')}`,
          results:
            "Invalid parameter: messages with role 'tool' must be a response to a preceeding message with 'tool_calls'.",
        };
    return openaiRefusal(messages[kind], contentParameter(request), null);
  },
  check: (request, facts) => {
    checkEffort(request, facts);
    checkToolCalls(request);
    checkOpenaiSchemas(request);
    const type = partTypesOf(request.body).find((one) => lacks(facts.inputs, INPUTS[one]));
    if (type === undefined) return {};
    const message = `Invalid content type. ${type} is only supported by certain models.`;
    throw openaiRefusal(message, contentParameter(request), null);
  },
};

function checkEffort(request: ScriptedRequest, { efforts }: Partial<ModelFacts>): void {
  const parameter = isResponses(request) ? 'reasoning.effort' : 'reasoning_effort';
  const effort = valueAt(request.body, parameter.split('.'));
  if (efforts === undefined || !lacks(efforts, effort)) return;
  if (efforts.length === 0) {
    const message = `Unsupported parameter: '${parameter}' is not supported with this model.`;
    throw openaiRefusal(message, parameter, 'unsupported_parameter');
  }
  const supported = new Intl.ListFormat('en').format(efforts.map((one) => `'${one}'`));
  const message = `Unsupported value: '${textOf(effort)}' is not supported with the '${request.model}' model. Supported values are: ${supported}.`;
  throw openaiRefusal(message, parameter, 'unsupported_value');
}

function isResponses({ body }: ScriptedRequest): boolean {
  return body['input'] !== undefined;
}

function contentParameter(request: ScriptedRequest): string {
  return isResponses(request) ? 'input' : 'messages';
}
