/** Converts between scripts and OpenAI's Responses API. Refuses invalid requests like the real API. */
import { isRecord } from '../../core/values/json';
import { filesIn } from './files';
import { type WholeAnswer, piecesOf } from './reply';
import { BadRequest, type ParsedRequest, type ScriptedMessage, given, listOf, textOf } from './request';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Models that reason. They do not support `temperature`, and require their reasoning together with tool
 * results.
 */
const REASONS = /^(o\d|gpt-([5-9]|\d\d)(?!.*chat))/;
const OUTPUT_TOKENS_MINIMUM = 16;

export function parseResponses(body: Fields): ParsedRequest {
  const { model, input, text, temperature, max_output_tokens: maximum, tool_choice: choice } = body;
  if (textOf(model) === '') throw new BadRequest('you must provide a model parameter');
  if (typeof maximum === 'number' && maximum < OUTPUT_TOKENS_MINIMUM) {
    throw new BadRequest(
      `Invalid 'max_output_tokens': expected at least ${OUTPUT_TOKENS_MINIMUM}, got ${maximum}`,
    );
  }
  if (typeof temperature === 'number' && REASONS.test(textOf(model))) {
    throw new BadRequest("Unsupported parameter: 'temperature' is not supported with this model");
  }
  const items = itemsOf(input, body['store'] !== false);
  if (items.length === 0) throw new BadRequest("Missing required parameter: 'input'");
  checkReasoning(items);
  const isSystem = ({ role }: Fields): boolean => role === 'system' || role === 'developer';
  const messages = messagesOf(items.filter((item) => !isSystem(item)));
  const tools = listOf(body['tools'])
    .filter(isRecord)
    .filter(({ type }) => type === 'function')
    .map(toolOf);
  const format = isRecord(text) && isRecord(text['format']) ? text['format'] : {};
  return {
    model: textOf(model),
    stream: body['stream'] === true,
    system: [
      textOf(body['instructions']),
      ...items.filter(isSystem).map(({ content }) => contentText(content)),
    ]
      .filter((paragraph) => paragraph !== '')
      .join('\n\n'),
    messages,
    tools,
    ...given('outputSchema', outputSchemaOf(format)),
    ...given('mustCall', forcedTool(choice, tools)),
    ...given('maxOutputTokens', typeof maximum === 'number' ? maximum : undefined),
    ...given('temperature', typeof temperature === 'number' ? temperature : undefined),
  };
}

export function responsesBody(answer: WholeAnswer, body: Fields): string {
  return JSON.stringify(responseOf(answer, outputOf(answer, body)));
}

/** Returns an answer as stream events. */
export function responsesEvents(answer: WholeAnswer, body: Fields): string[] {
  const output = outputOf(answer, body);
  const whole = responseOf(answer, output);
  let sequence = 0;
  const event = (type: string, data: Fields): string =>
    `event: ${type}\ndata: ${JSON.stringify({ type, sequence_number: sequence++, ...data })}\n\n`;
  const started = { ...whole, status: 'in_progress', output: [], usage: null, incomplete_details: null };
  return [
    event('response.created', { response: started }),
    ...output.flatMap((item, index) => [
      event('response.output_item.added', { output_index: index, item: emptied(item) }),
      ...deltasOf(item).map(({ type, ...data }) =>
        event(String(type), { item_id: item['id'], output_index: index, ...data }),
      ),
      event('response.output_item.done', { output_index: index, item }),
    ]),
    event(whole['status'] === 'incomplete' ? 'response.incomplete' : 'response.completed', {
      response: whole,
    }),
  ];
}

/** Stored output items by id. Requests can refer to them, except with `store: false`. */
const KEPT = new Map<string, Fields>();

function itemsOf(input: unknown, stored: boolean): readonly Fields[] {
  if (typeof input === 'string') return [{ role: 'user', content: input }];
  return listOf(input)
    .filter(isRecord)
    .map((item) => {
      if (item['type'] !== 'item_reference') return item;
      const kept = stored ? KEPT.get(textOf(item['id'])) : undefined;
      if (kept === undefined)
        throw new BadRequest(`Item with id '${textOf(item['id'])}' not found`, { status: 404 });
      return kept;
    });
}

/**
 * Throws BadRequest if a tool call comes without the reasoning before it. The reasoning can be encrypted or a
 * reference.
 */
function checkReasoning(items: readonly Fields[]): void {
  const reasoned = new Set<string>();
  for (const { type, id, encrypted_content: encrypted } of items) {
    if (type === 'reasoning') {
      if (textOf(encrypted) === '') throw new BadRequest(`Item with id '${textOf(id)}' not found`);
      reasoned.add(textOf(encrypted));
    }
    const needed = KEPT.get(textOf(id))?.['needs'];
    if (type === 'function_call' && needed !== undefined && !reasoned.has(textOf(needed))) {
      throw new BadRequest(
        `Item '${textOf(id)}' of type 'function_call' was provided without its required 'reasoning' item`,
      );
    }
  }
}

/** Converts input items to messages. All items of one answer form one message. */
function messagesOf(items: readonly Fields[]): ScriptedMessage[] {
  const messages: ScriptedMessage[] = [];
  for (const { type, role, content, call_id: call, name, arguments: input, output } of items) {
    if (type === 'function_call_output') {
      messages.push({
        role: 'tool',
        text: contentText(output),
        ...filesIn(output),
        toolCalls: [],
        answers: textOf(call),
      });
      continue;
    }
    if (role === 'user') {
      messages.push({ role, text: contentText(content), ...filesIn(content), toolCalls: [] });
      continue;
    }
    if (role !== 'assistant' && type !== 'function_call' && type !== 'reasoning') {
      throw new BadRequest(`Invalid value: '${String(role ?? type)}' in 'input'`);
    }
    const last = messages.at(-1);
    const before = last?.role === 'assistant' ? messages.pop() : undefined;
    const called =
      type === 'function_call'
        ? [{ id: textOf(call), name: textOf(name), input: JSON.parse(textOf(input)) as unknown }]
        : [];
    messages.push({
      role: 'assistant',
      text: (before?.text ?? '') + contentText(content),
      toolCalls: [...(before?.toolCalls ?? []), ...called],
    });
  }
  return messages;
}

function toolOf({ name, description, parameters, strict }: Fields): ParsedRequest['tools'][number] {
  if (!isRecord(parameters) || parameters['type'] !== 'object' || !isRecord(parameters['properties'])) {
    throw new BadRequest(`Invalid schema for function '${textOf(name)}': object schema missing properties`);
  }
  if (strict === true) checkStrict(parameters, `function '${textOf(name)}'`);
  return { name: textOf(name), description: textOf(description), input: parameters };
}

function outputSchemaOf({ type, schema, strict }: Fields): unknown {
  if (type === 'json_object') return {};
  if (type !== 'json_schema') return undefined;
  if (strict === true) checkStrict(schema, 'response_format');
  return schema;
}

function checkStrict(schema: unknown, of: string): void {
  if (Array.isArray(schema)) for (const one of schema) checkStrict(one, of);
  if (!isRecord(schema)) return;
  const { type, properties, required, additionalProperties } = schema;
  if (type === 'object') {
    if (additionalProperties !== false) {
      throw new BadRequest(
        `Invalid schema for ${of}: 'additionalProperties' is required to be supplied and to be false`,
      );
    }
    const names = isRecord(properties) ? Object.keys(properties) : [];
    const missing = names.filter((name) => !listOf(required).includes(name));
    if (missing.length > 0) {
      throw new BadRequest(
        `Invalid schema for ${of}: 'required' is required to include every key in properties. Missing '${missing[0]}'`,
      );
    }
  }
  const nested = ['properties', '$defs', 'definitions'].flatMap((keyword) =>
    isRecord(schema[keyword]) ? Object.values(schema[keyword]) : [],
  );
  checkStrict([...nested, schema['items'], ...listOf(schema['anyOf'])], of);
}

/** Returns the tool that must be called. `required` with a single tool means that tool. */
function forcedTool(choice: unknown, tools: ParsedRequest['tools']): string | undefined {
  if (choice === 'required' && tools.length === 1) return tools[0]?.name;
  return isRecord(choice) && choice['type'] === 'function' ? textOf(choice['name']) : undefined;
}

function contentText(content: unknown): string {
  if (typeof content === 'string') return content;
  return listOf(content)
    .filter(isRecord)
    .map(({ text, refusal }) => textOf(text) + textOf(refusal))
    .join('');
}

/** Returns the output items of an answer, in order. */
function outputOf(answer: WholeAnswer, body: Fields): readonly Fields[] {
  const { id, text, commentary, refusal, reasoning, toolCalls } = answer;
  const message = { type: 'message', role: 'assistant', status: 'completed' };
  const comment = [{ type: 'output_text', text: commentary, annotations: [] }];
  const phase = commentary === '' ? {} : { phase: 'final_answer' };
  const encrypted = reasoning === '' ? undefined : `encrypted ${id}`;
  const said = [
    ...(text === '' ? [] : [{ type: 'output_text', text, annotations: [] }]),
    ...(refusal === '' ? [] : [{ type: 'refusal', refusal }]),
  ];
  const items: Fields[] = [
    ...(encrypted === undefined
      ? []
      : [
          {
            type: 'reasoning',
            id: `rs_${id}`,
            encrypted_content: encrypted,
            summary: [{ type: 'summary_text', text: reasoning }],
          },
        ]),
    ...(commentary === '' ? [] : [{ ...message, id: `msg_${id}_0`, phase: 'commentary', content: comment }]),
    ...(said.length === 0 ? [] : [{ ...message, id: `msg_${id}`, ...phase, content: said }]),
    ...toolCalls.map((call, index) => ({
      type: 'function_call',
      id: `fc_${id}_${index + 1}`,
      call_id: call.id,
      name: call.name,
      arguments: JSON.stringify(call.input),
      status: 'completed',
    })),
  ];
  for (const item of items) KEPT.set(textOf(item['id']), { ...item, needs: encrypted });
  const isEncrypted =
    body['store'] === false || listOf(body['include']).includes('reasoning.encrypted_content');
  return isEncrypted ? items : items.map(({ encrypted_content: _stored, ...item }) => item);
}

function responseOf(answer: WholeAnswer, output: readonly Fields[]): Fields {
  const { id, model, finish, usage } = answer;
  const reason = { length: 'max_output_tokens', 'content-filter': 'content_filter' }[finish as string];
  return {
    id: `resp_${id}`,
    object: 'response',
    created_at: Math.floor(Date.now() / 1000),
    status: reason === undefined ? 'completed' : 'incomplete',
    error: null,
    incomplete_details: reason === undefined ? null : { reason },
    model,
    output,
    usage: {
      input_tokens: usage.inputTokens,
      input_tokens_details: { cached_tokens: usage.cachedTokens, ...describeWrites(answer) },
      output_tokens: usage.outputTokens,
      output_tokens_details: { reasoning_tokens: 0 },
      total_tokens: usage.inputTokens + usage.outputTokens,
    },
  };
}

function describeWrites({ cacheWrites: { '30m': short, '12h': long } }: WholeAnswer): Fields {
  if (short + long === 0) return {};
  return {
    cache_write_tokens: short + long,
    cache_write_tokens_details: { ttl_30m_tokens: short, ttl_12h_tokens: long },
  };
}

/** Returns an item as it looks at the start of a stream. */
function emptied(item: Fields): Fields {
  switch (item['type']) {
    case 'message':
      return { ...item, status: 'in_progress', content: [] };
    case 'function_call':
      return { ...item, status: 'in_progress', arguments: '' };
    default:
      return { ...item, summary: [] };
  }
}

function deltasOf(item: Fields): readonly Fields[] {
  const { type, content, summary, arguments: input } = item;
  if (type === 'function_call') {
    const text = textOf(input);
    const half = Math.ceil(text.length / 2);
    return [
      ...[text.slice(0, half), text.slice(half)].map((delta) => ({
        type: 'response.function_call_arguments.delta',
        delta,
      })),
      { type: 'response.function_call_arguments.done', arguments: text },
    ];
  }
  if (type === 'reasoning') {
    return listOf(summary)
      .filter(isRecord)
      .flatMap((part, index) => [
        { type: 'response.reasoning_summary_part.added', summary_index: index, part },
        ...piecesOf(textOf(part['text'])).map((delta) => ({
          type: 'response.reasoning_summary_text.delta',
          summary_index: index,
          delta,
        })),
        { type: 'response.reasoning_summary_part.done', summary_index: index, part },
      ]);
  }
  return listOf(content)
    .filter(isRecord)
    .flatMap(({ text, refusal }, index) => [
      ...piecesOf(textOf(text)).map((delta) => ({
        type: 'response.output_text.delta',
        content_index: index,
        delta,
      })),
      ...piecesOf(textOf(refusal)).map((delta) => ({
        type: 'response.refusal.delta',
        content_index: index,
        delta,
      })),
    ]);
}
