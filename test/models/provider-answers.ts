// Answers in which a provider has run its own web search.
import type { ScriptedReply, ScriptedRequest } from '../../src/testing/scripted-model';

type Block = { readonly type: string; readonly [field: string]: unknown };

export const said = (text: string): Block => ({ type: 'text', text });
export const searching = (id: string): Block => ({
  type: 'server_tool_use',
  id,
  name: 'web_search',
  input: { query: 'news' },
});
export const found = (id: string): Block => ({
  type: 'web_search_tool_result',
  tool_use_id: id,
  content: [
    {
      type: 'web_search_result',
      url: 'https://news.example/',
      title: 'News',
      encrypted_content: 'e30=',
      page_age: null,
    },
  ],
});

/** Returns a message of Anthropic, streamed if the request asks for that. */
export function claudeAnswer(
  { stream, model, call }: ScriptedRequest,
  content: readonly Block[],
  stop_reason = 'end_turn',
  more: object = {},
): ScriptedReply {
  const web_search_requests = content.filter(({ type }) => type === 'web_search_tool_result').length;
  const usage = { input_tokens: 1000, output_tokens: 100, server_tool_use: { web_search_requests } };
  const message = { id: `msg_${call}`, type: 'message', role: 'assistant', model, usage };
  if (!stream) return { kind: 'raw', body: JSON.stringify({ ...message, content, stop_reason, ...more }) };
  const events = [
    {
      type: 'message_start',
      message: { ...message, content: [], usage: { input_tokens: 1000, output_tokens: 1 } },
    },
    ...content.flatMap((block, index) => [
      ...startAndDelta(block).map((event) => ({ ...event, index })),
      { type: 'content_block_stop', index },
    ]),
    { type: 'message_delta', delta: { stop_reason, ...more }, usage },
    { type: 'message_stop' },
  ];
  const body = events.map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`).join('');
  return { kind: 'raw', body, contentType: 'text/event-stream' };
}

function startAndDelta(block: Block): Block[] {
  const start = (empty: object): Block => ({
    type: 'content_block_start',
    content_block: { ...block, ...empty },
  });
  const delta = (value: object): Block => ({ type: 'content_block_delta', delta: value });
  if (block.type === 'text') return [start({ text: '' }), delta({ type: 'text_delta', text: block['text'] })];
  if (block['input'] === undefined) return [start({})];
  return [
    start({ input: {} }),
    delta({ type: 'input_json_delta', partial_json: JSON.stringify(block['input']) }),
  ];
}
