// oxlint-disable typescript/no-explicit-any -- the items of the Responses API are plain JSON.
import { createOpenAI } from '@ai-sdk/openai';

const CLOSE = { server_label: 'tracker', name: 'close', arguments: '{"ticket":7}' };
const say = (text: string) => ({
  type: 'message',
  id: `msg_${text}`,
  role: 'assistant',
  content: [{ type: 'output_text', text, annotations: [] }],
});

/** Imitates OpenAI with a hosted MCP tool that needs an approval. `own`: the agent's tools that the first answer also calls. */
export function imitateHostedMcp(own: string[] = []) {
  const server = { bodies: [] as any[], isDown: false };
  const fetch = async (_url: unknown, init?: RequestInit): Promise<Response> => {
    const body = JSON.parse(init?.body as string);
    server.bodies.push(body);
    if (server.isDown) return Response.json({}, { status: 503 });
    const output = answer(body.input, own);
    const response = {
      id: 'resp',
      created_at: 1,
      model: body.model,
      output,
      usage: { input_tokens: 9, output_tokens: 9 },
    };
    if (!body.stream) return Response.json(response);
    const events = [...output.flatMap(toEvents), { type: 'response.completed', response }];
    return new Response(events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(''));
  };
  const openai = createOpenAI({ apiKey: 'any', fetch });
  const tracker = openai.tools.mcp({
    serverLabel: 'tracker',
    serverUrl: 'http://app.test',
    requireApproval: 'always',
  });
  return { server, model: openai('gpt-6-luna'), tracker };
}

function answer(input: any[], own: string[]): object[] {
  const response = input.find(({ type }) => type === 'mcp_approval_response');
  if (response === undefined)
    return [
      say('Closing.'),
      { type: 'mcp_approval_request', id: 'mcpr_1', ...CLOSE },
      ...own.map((name) => ({
        type: 'function_call',
        id: name,
        call_id: name,
        name,
        arguments: '{}',
        status: 'completed',
      })),
    ];
  if (!response.approve || response !== input.at(-1)) return [say('Fine.')];
  return [
    {
      type: 'mcp_call',
      id: 'mcp_1',
      status: 'completed',
      approval_request_id: 'mcpr_1',
      output: 'closed',
      ...CLOSE,
    },
    say('Closed.'),
  ];
}

function toEvents(item: any, index: number): object[] {
  const text = item.content && {
    type: 'response.output_text.delta',
    item_id: item.id,
    delta: item.content[0].text,
  };
  return [
    { type: 'response.output_item.added', output_index: index, item },
    ...(text ? [text] : []),
    { type: 'response.output_item.done', output_index: index, item },
  ];
}
