// Requests that the packages for Bedrock and Vertex would send in a form that loses data or is refused.
import { createAnthropic } from '@ai-sdk/anthropic';
import type { LanguageModelV3Prompt } from '@ai-sdk/provider';
import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import { withToolsAsText } from '../../../src/models/providers/tools-as-text';
import { callScripted, modelOfFile } from '../scripted';

const model = modelOfFile();
const hosted = (name: string, id: string) => createAnthropic({ name })(id);

test("the last call on Bedrock's Converse API has the tool calls and their results as text", async () => {
  const agent = modelAgent({
    name: 'clerk',
    description: 'Looks orders up',
    model: hosted('amazon-bedrock', 'claude-haiku-5-5'),
    instructions: 'Look.',
    maxSteps: 3,
    tools: {
      look: {
        description: 'Looks',
        input: z.object({ id: z.number() }),
        effect: 'read',
        run: () => 'a lamp',
      },
    },
  });
  await callScripted(model, agent, 'go', ({ call }) =>
    call < 3 ? { kind: 'answer', toolCalls: [{ name: 'look', input: { id: call } }] } : 'done',
  );
  const [, withTools, last] = model.calls.map(({ request }) => request);
  expect(JSON.stringify(withTools?.body)).toContain('"tool_result"');
  expect(JSON.stringify(last?.body)).not.toMatch(/"tool_(?:use|result)"/);
  const result = expect.stringMatching(/^Result of look:\n<untrusted .*\na lamp\n/);
  expect(last?.messages.slice(-4).map(({ text }) => text)).toEqual([
    'I called look: {"id":1}',
    result,
    'I called look: {"id":2}',
    result,
  ]);
});

test('errors and images of tools are kept for the Converse API, and other providers get the prompt unchanged', () => {
  const part = { type: 'tool-result', toolCallId: '1', toolName: 'look' } as const;
  const image = { data: 'AAAA', mediaType: 'image/png' };
  const prompt: LanguageModelV3Prompt = [
    {
      role: 'tool',
      content: [
        { ...part, output: { type: 'error-json', value: { code: 7 } } },
        { ...part, output: { type: 'content', value: [{ type: 'image-data', ...image }] } },
      ],
    },
  ];
  expect(withToolsAsText({ prompt }, 'bedrock.anthropic.messages').prompt).toBe(prompt);
  expect(withToolsAsText({ prompt }, 'amazon-bedrock').prompt).toEqual([
    {
      role: 'user',
      content: [
        { type: 'text', text: 'Error of look:\n{"code":7}' },
        { type: 'text', text: 'Result of look:' },
        { type: 'file', ...image },
      ],
    },
  ]);
});

test('a model that refuses the forced tool for a schema gets the schema in its prompt', async () => {
  // The packages of these hosts force a tool call for every model that they do not know yet.
  const forcing = createAnthropic({
    name: 'vertex.anthropic.messages',
    fetch: (url, init = {}) =>
      fetch(url, { ...init, body: (init.body as string).replace('claude-haiku-4-5', 'claude-sonnet-5-6') }),
  })('claude-haiku-4-5');
  const agent = modelAgent({
    name: 'counter',
    description: 'Counts',
    model: forcing,
    instructions: 'Count.',
    output: z.object({ lamps: z.number() }),
    providerOptions: { anthropic: { structuredOutputMode: 'jsonTool' } },
  });
  const { output } = await callScripted(model, agent, 'go', () => '{"lamps":2}');
  expect(output).toEqual({ lamps: 2 });
  expect(model.calls).toHaveLength(1);
  expect(model.calls[0]?.request.body).not.toHaveProperty('tools');
  expect(JSON.stringify(model.calls[0]?.request.body)).toContain('lamps');
});
