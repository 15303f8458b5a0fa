// A server that answers in the formats of Anthropic and OpenAI, with the fields that they bill by.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

/** Each answer uses 1,000 input and 100 output tokens. */
export interface Billed {
  /** `service_tier` of OpenAI's formats, or `speed` of Anthropic's. */
  readonly tier?: string;
  /** Input tokens that OpenAI's formats report as written to the cache for 12 hours. 200 more are written for 30 minutes. */
  readonly longWrites?: number;
  /** Actions of OpenAI's search tool. Anthropic's format reports the number of `search`. */
  readonly actions?: readonly ('search' | 'open_page')[];
}

type Event = Record<string, unknown>;
type Format = (billed: Billed) => { readonly whole: Event; readonly events: readonly Event[] };

const messages: Format = ({ tier, actions = [] }) => {
  const message = { id: 'msg_1', type: 'message', role: 'assistant', model: 'claude' };
  const input = { input_tokens: 1000, service_tier: 'standard', speed: tier };
  const output = { output_tokens: 100, server_tool_use: { web_search_requests: actions.length } };
  return {
    whole: {
      ...message,
      content: [{ type: 'text', text: 'Hello' }],
      stop_reason: 'end_turn',
      usage: { ...input, ...output },
    },
    events: [
      { type: 'message_start', message: { ...message, content: [], usage: { ...input, output_tokens: 1 } } },
      { type: 'content_block_start', index: 0, content_block: { type: 'text', text: '' } },
      { type: 'content_block_delta', index: 0, delta: { type: 'text_delta', text: 'Hello' } },
      { type: 'content_block_stop', index: 0 },
      { type: 'message_delta', delta: { stop_reason: 'end_turn' }, usage: output },
      { type: 'message_stop' },
    ],
  };
};

function inputDetails(longWrites: number | undefined): Event | undefined {
  if (longWrites === undefined) return undefined;
  const cache_write_tokens_details = { ttl_30m_tokens: 200, ttl_12h_tokens: longWrites };
  return { cache_write_tokens: 200 + longWrites, cache_write_tokens_details };
}

const responses: Format = ({ tier, actions = [], longWrites }) => {
  const head = { id: 'resp_1', created_at: 1, model: 'gpt' };
  const searches = actions.map((type, index) => ({
    type: 'web_search_call',
    id: `ws_${index}`,
    status: 'completed',
    action: type === 'search' ? { type, query: 'weather' } : { type, url: 'https://example.com' },
  }));
  const content = [{ type: 'output_text', text: 'Hello', annotations: [] }];
  const output = [...searches, { type: 'message', id: 'msg_1', role: 'assistant', content }];
  const whole = {
    ...head,
    output,
    service_tier: tier,
    usage: { input_tokens: 1000, output_tokens: 100, input_tokens_details: inputDetails(longWrites) },
  };
  const items = output.flatMap((item, output_index) => [
    { type: 'response.output_item.added', output_index, item },
    ...(item.type === 'message'
      ? [{ type: 'response.output_text.delta', output_index, item_id: item.id, delta: 'Hello' }]
      : []),
    { type: 'response.output_item.done', output_index, item },
  ]);
  const created = { type: 'response.created', response: { ...head, service_tier: 'auto' } };
  return { whole, events: [created, ...items, { type: 'response.completed', response: whole }] };
};

const completions: Format = ({ tier, longWrites }) => {
  const head = { id: 'chat_1', created: 1, model: 'any', service_tier: tier };
  const usage = {
    prompt_tokens: 1000,
    completion_tokens: 100,
    total_tokens: 1100,
    prompt_tokens_details: inputDetails(longWrites),
  };
  const message = { role: 'assistant', content: 'Hello' };
  return {
    whole: { ...head, choices: [{ index: 0, message, finish_reason: 'stop' }], usage },
    events: [
      { ...head, choices: [{ index: 0, delta: message, finish_reason: 'stop' }] },
      { ...head, choices: [], usage },
    ],
  };
};

const FORMATS: Readonly<Record<string, Format>> = {
  '/messages': messages,
  '/responses': responses,
  '/chat/completions': completions,
};

/** Starts the server for the tests of a file, and points the providers to it. Returns its next answer to change. */
export function billingServerOfFile(): { billed: Billed } {
  const state = { billed: {} as Billed };
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      const answer = FORMATS[request.url ?? '']?.(state.billed);
      if (answer === undefined) return response.writeHead(404).end();
      if (!(body as Event)['stream']) {
        return response
          .writeHead(200, { 'content-type': 'application/json' })
          .end(JSON.stringify(answer.whole));
      }
      const events = answer.events.map((event) => `data: ${JSON.stringify(event)}\n\n`);
      return response.writeHead(200, { 'content-type': 'text/event-stream' }).end(events.join(''));
    });
  });
  beforeAll(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    for (const provider of ['OPENAI', 'ANTHROPIC', 'GEMINI', 'OPENROUTER']) {
      process.env[`${provider}_BASE_URL`] = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
      process.env[`${provider}_API_KEY`] = 'key';
    }
  });
  afterAll(async () => {
    server.closeAllConnections();
    await once(server.close(), 'close');
  });
  return state;
}
