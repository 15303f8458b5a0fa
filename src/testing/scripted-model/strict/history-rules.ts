/** Earlier answers that providers refuse, such as those of another provider or account. */
import { isRecord, valueAt } from '../../../core/values/json';
import { BadRequest, type ScriptedRequest, listOf, textOf } from '../request';
import { openaiRefusal } from './refusals';

type Fields = Readonly<Record<string, unknown>>;

const MISTRAL = /^(?:mi|mini|magi|dev|code)stral-.*(?:latest|\d{4})$/;
/** Mistral's form of an id, or the default of a script. */
const MISTRAL_ID = /^(?:[a-z\d]{9}|call_\d+_\d+)$/i;
/** DeepSeek's models that think by default. */
const DEEPSEEK = /^deepseek-(?:reasoner|v[4-9])/;
/** OpenAI's open models under their names at Cerebras. */
const CEREBRAS = /^gpt-oss-\d+b$/;

export function checkClaudeIds(request: ScriptedRequest): void {
  const ids = idsOf(request);
  if (ids.some((id) => !/^[\w-]+$/.test(id)))
    throw new BadRequest("messages.content.tool_use.id: String should match pattern '^[a-zA-Z0-9_-]+$'");
  if (new Set(ids).size < ids.length) throw new BadRequest('messages.content: `tool_use` ids must be unique');
}

/** Checks a request in one of OpenAI's formats by the rules of the model's maker. */
export function checkToolCalls(request: ScriptedRequest): void {
  const { model, body } = request;
  const [field, limit] = body['input'] === undefined ? ['messages.tool_calls.id', 40] : ['input.call_id', 64];
  for (const id of idsOf(request)) {
    if (/^(?:gpt-(?!oss)|o\d)/.test(model) && id.length > limit) {
      const message = `Invalid '${field}': string too long. The maximum length is ${limit}.`;
      throw openaiRefusal(message, field, 'string_above_max_length');
    }
    if (MISTRAL.test(model) && !MISTRAL_ID.test(id))
      throw new BadRequest(`Tool call id was ${id} but must be a-z, A-Z, 0-9, with a length of 9.`);
  }
  checkReasoningField(request);
  const thinks = DEEPSEEK.test(model) && valueAt(body, ['thinking', 'type']) !== 'disabled';
  if (thinks && answersWithCalls(body).some((answer) => textOf(answer['reasoning_content']) === ''))
    throw new BadRequest('The `reasoning_content` in the thinking mode must be passed back to the API.');
}

function checkReasoningField({ model, body }: ScriptedRequest): void {
  const field = 'reasoning_content';
  const index = listOf(body['messages']).findIndex((message) => valueAt(message, [field]) !== undefined);
  if (index < 0) return;
  if (CEREBRAS.test(model))
    throw new BadRequest(`property 'messages.${index}.assistant.${field}' is unsupported`);
  if (!MISTRAL.test(model)) return;
  const msg = 'Extra inputs are not permitted';
  const detail = [{ type: 'extra_forbidden', loc: ['body', 'messages', index, 'assistant', field], msg }];
  throw new BadRequest(msg, { status: 422, body: { detail } });
}

/** Checks the input of the Responses API. `isForeign`: returns true for the id of an item of another account. */
export function checkItems({ input }: Fields, isForeign: (id: string) => boolean): void {
  for (const { type, id } of listOf(input).filter(isRecord)) {
    if (!isForeign(textOf(id))) continue;
    if (type === 'item_reference')
      throw openaiRefusal(`Item with id '${textOf(id)}' not found.`, 'input', null, 404);
    if (type === 'reasoning') {
      const message = `The encrypted content for item ${textOf(id)} could not be verified.`;
      throw openaiRefusal(message, null, 'invalid_encrypted_content');
    }
  }
}

/** Returns the messages with tool calls in a request for Chat Completions. */
export function answersWithCalls({ messages }: Fields): Fields[] {
  return listOf(messages)
    .filter(isRecord)
    .filter((message) => listOf(message['tool_calls']).length > 0);
}

function idsOf({ messages }: ScriptedRequest): string[] {
  return messages.flatMap(({ toolCalls }) => toolCalls.map(({ id = '' }) => id));
}
