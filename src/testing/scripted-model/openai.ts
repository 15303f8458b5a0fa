/** Converts between scripts and OpenAI's Chat Completions API. */
import { isRecord } from '../../core/values/json';
import { filesIn, pdfAsImage } from './files';
import { type WholeAnswer, piecesOf } from './reply';
import {
  BadRequest,
  type ParsedRequest,
  type ScriptedMessage,
  type ScriptedToolCall,
  given,
  listOf,
  partsOf,
  textOf,
} from './request';

const FINISH = {
  stop: 'stop',
  length: 'length',
  'tool-calls': 'tool_calls',
  'content-filter': 'content_filter',
} as const satisfies Record<WholeAnswer['finish'], string>;

/** Models that support tools with reasoning only in the Responses API: GPT-5.6 and newer. */
const RESPONSES_ONLY = /^gpt-(5\.[6-9]|[6-9]|\d\d)/;

/**
 * Gemini models. They require their signature with each tool call, and do not support JSON output together
 * with tools.
 */
const GEMINI = /^gemini/;
/** Gemini models whose signatures OpenRouter carries in `reasoning_details`. */
export const SIGNS_IN_DETAILS = /^google\/gemini-[3-9]/;

export function parseOpenai(body: Readonly<Record<string, unknown>>): ParsedRequest {
  const sent = listOf(body['messages']).filter(isRecord);
  if (textOf(body['model']) === '') throw new BadRequest('you must provide a model parameter');
  if (sent.length === 0) throw new BadRequest("[] is too short - 'messages'");
  const isSystem = (one: Record<string, unknown>): boolean =>
    one['role'] === 'system' || one['role'] === 'developer';
  const messages = sent.filter((one) => !isSystem(one)).map(messageOf);
  const tools = listOf(body['tools']).filter(isRecord).map(toolOf);
  if (tools.length > 0 && RESPONSES_ONLY.test(textOf(body['model'])) && body['reasoning_effort'] !== 'none') {
    throw new BadRequest(
      'Function tools with reasoning are not supported with this model in /chat/completions',
    );
  }
  if (GEMINI.test(textOf(body['model'])))
    checkGemini(sent, tools.length > 0 && body['response_format'] !== undefined);
  else if (partsOf(body).some((part) => pdfAsImage(part) !== undefined))
    throw new BadRequest('Could not process image: expected PNG, JPEG, GIF or WebP');
  return {
    model: textOf(body['model']),
    stream: body['stream'] === true,
    system: sent
      .filter(isSystem)
      .map(({ content }) => contentText(content))
      .join('\n\n'),
    messages,
    tools,
    ...given('outputSchema', outputSchemaOf(body['response_format'])),
    ...given('mustCall', forcedTool(body['tool_choice'], tools)),
    ...given('maxOutputTokens', numberOf(body['max_completion_tokens'] ?? body['max_tokens'])),
    ...given('temperature', numberOf(body['temperature'])),
  };
}

export function openaiBody(answer: WholeAnswer): string {
  const { id, model, text, refusal, reasoning, signature, toolCalls, finish } = answer;
  const message = {
    role: 'assistant',
    content: text === '' ? null : text,
    ...(refusal === '' ? {} : { refusal }),
    ...(reasoning === '' ? {} : { reasoning_content: reasoning }),
    ...(signature === undefined ? {} : reasoningDetails({ text: reasoning, signature })),
    ...geminiDetails(answer)[0],
    ...(toolCalls.length === 0
      ? {}
      : { tool_calls: toolCalls.map((one) => ({ ...wireToolCall(one), ...signatureOf(model, one) })) }),
  };
  return JSON.stringify({
    id,
    object: 'chat.completion',
    created: now(),
    model,
    choices: [{ index: 0, message, logprobs: null, finish_reason: answer.rawFinish ?? FINISH[finish] }],
    usage: usageOf(answer),
  });
}

/** Returns an answer as stream events. Includes the usage only if the request asks for it. */
export function openaiEvents(
  answer: WholeAnswer,
  { stream_options: options }: Readonly<Record<string, unknown>>,
): string[] {
  const { id, model, text, refusal, reasoning, signature, toolCalls, finish } = answer;
  const head = { id, object: 'chat.completion.chunk', created: now(), model };
  const chunk = (delta: unknown, reason: string | null = null): string =>
    event({ ...head, choices: [{ index: 0, delta, finish_reason: reason }] });
  return [
    chunk({ role: 'assistant', content: '' }),
    ...piecesOf(reasoning).map((thought) =>
      chunk({
        reasoning_content: thought,
        ...(signature === undefined ? {} : reasoningDetails({ text: thought })),
      }),
    ),
    ...(signature === undefined ? [] : [chunk(reasoningDetails({ text: '', signature }))]),
    ...piecesOf(text).map((content) => chunk({ content })),
    ...piecesOf(refusal).map((piece) => chunk({ refusal: piece })),
    ...toolCalls.flatMap((one, index) =>
      toolCallDeltas(one, index, signatureOf(model, one)).map((delta) => chunk(delta)),
    ),
    ...geminiDetails(answer).map((details) => chunk(details)),
    chunk({}, answer.rawFinish ?? FINISH[finish]),
    ...(isRecord(options) && options['include_usage'] === true
      ? [event({ ...head, choices: [], usage: usageOf(answer) })]
      : []),
    'data: [DONE]\n\n',
  ];
}

export function openaiError(status: number, message: string): string {
  const type =
    status === 429 ? 'rate_limit_exceeded' : status >= 500 ? 'server_error' : 'invalid_request_error';
  const code = status === 401 ? 'invalid_api_key' : null;
  return JSON.stringify({ error: { message, type, param: null, code } });
}

function messageOf(message: Record<string, unknown>): ScriptedMessage {
  const { role, content, tool_calls: toolCalls, tool_call_id: answers } = message;
  if (role !== 'user' && role !== 'assistant' && role !== 'tool') {
    throw new BadRequest(`Invalid value: '${String(role)}' for a message's role`);
  }
  return {
    role,
    text: contentText(content),
    ...filesIn(content),
    toolCalls: listOf(toolCalls).filter(isRecord).map(toolCallOf),
    ...(role === 'tool' ? { answers: textOf(answers) } : {}),
  };
}

function toolCallOf({ id, function: called }: Record<string, unknown>): ScriptedToolCall {
  const { name, arguments: input } = isRecord(called) ? called : {};
  return { id: textOf(id), name: textOf(name), input: JSON.parse(textOf(input)) };
}

function toolOf({ function: tool }: Record<string, unknown>): ParsedRequest['tools'][number] {
  const { name, description, parameters } = isRecord(tool) ? tool : {};
  return { name: textOf(name), description: textOf(description), input: parameters };
}

/** Returns the text of a message, which may be a string or a list of parts. */
function contentText(content: unknown): string {
  if (typeof content === 'string') return content;
  return listOf(content)
    .filter(isRecord)
    .map(({ text }) => textOf(text))
    .join('');
}

function outputSchemaOf(format: unknown): unknown {
  if (!isRecord(format)) return undefined;
  if (format['type'] === 'json_object') return {};
  return isRecord(format['json_schema']) ? format['json_schema']['schema'] : undefined;
}

/** Returns the tool that must be called. `required` with a single tool means that tool. */
function forcedTool(choice: unknown, tools: ParsedRequest['tools']): string | undefined {
  if (choice === 'required' && tools.length === 1) return tools[0]?.name;
  return isRecord(choice) && isRecord(choice['function']) ? textOf(choice['function']['name']) : undefined;
}

function numberOf(value: unknown): number | undefined {
  return typeof value === 'number' ? value : undefined;
}

function checkGemini(messages: readonly Record<string, unknown>[], both: boolean): void {
  if (both)
    throw new BadRequest('Function calling with a response mime type application/json is unsupported');
  const calls = messages.flatMap((message) => listOf(message['tool_calls'])).filter(isRecord);
  const unsigned = calls.find(
    (call) =>
      !/signature of|skip_thought_signature_validator/.test(JSON.stringify(call['extra_content'] ?? '')),
  );
  if (unsigned !== undefined) throw new BadRequest('Function call is missing a thought_signature');
}

function signatureOf(model: string, { id }: WholeAnswer['toolCalls'][number]): object {
  return GEMINI.test(model) ? { extra_content: { google: { thought_signature: `signature of ${id}` } } } : {};
}

/** Returns a thinking block of Claude, or a piece of it, as OpenRouter sends it. */
function reasoningDetails(piece: { readonly text: string; readonly signature?: string }): object {
  return {
    reasoning_details: [{ type: 'reasoning.text', ...piece, format: 'anthropic-claude-v1', index: 0 }],
  };
}

/** Returns Gemini's signature of the first tool call, as OpenRouter sends it. */
function geminiDetails({ model, toolCalls: [first] }: WholeAnswer): object[] {
  if (first === undefined || !SIGNS_IN_DETAILS.test(model)) return [];
  const signature = { data: `signature of ${first.id}`, id: first.id, format: 'google-gemini-v1', index: 0 };
  return [{ reasoning_details: [{ type: 'reasoning.encrypted', ...signature }] }];
}

function wireToolCall({ id, name, input }: WholeAnswer['toolCalls'][number]): object {
  return { id, type: 'function', function: { name, arguments: JSON.stringify(input) } };
}

/** Splits a tool call into stream events: the name, then the input in two parts. */
function toolCallDeltas(
  { id, name, input }: WholeAnswer['toolCalls'][number],
  index: number,
  signature: object,
): readonly unknown[] {
  if (input === undefined)
    return [{ tool_calls: [{ index, id, type: 'function', function: { name }, ...signature }] }];
  const text = JSON.stringify(input);
  const half = Math.ceil(text.length / 2);
  return [
    { tool_calls: [{ index, id, type: 'function', function: { name, arguments: '' }, ...signature }] },
    { tool_calls: [{ index, function: { arguments: text.slice(0, half) } }] },
    { tool_calls: [{ index, function: { arguments: text.slice(half) } }] },
  ];
}

function usageOf({ usage, rawUsage, cacheWrites }: WholeAnswer): unknown {
  const written = Object.values(cacheWrites).reduce((sum, tokens) => sum + tokens);
  const { cachedTokens, outputTokens } = usage;
  const inputTokens = numberOf(rawUsage?.['prompt_tokens']) ?? usage.inputTokens;
  return {
    prompt_tokens: inputTokens,
    completion_tokens: outputTokens,
    total_tokens: inputTokens + outputTokens,
    prompt_tokens_details: {
      cached_tokens: cachedTokens,
      ...(written > 0 && { cache_write_tokens: written }),
    },
    ...rawUsage,
  };
}

/** Returns the time in seconds since 1970. */
function now(): number {
  return Math.floor(Date.now() / 1000);
}

function event(data: unknown): string {
  return `data: ${JSON.stringify(data)}\n\n`;
}
