// Captured content must be valid JSON of any size, and use the names of the GenAI conventions.
import { TracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace';
import { z } from 'zod';
import { telemetry } from '../../../src/activities/telemetry/telemetry';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import { modelAgent } from '../../../src/models/model-agent';
import { BASE64, mcp, shoot, tools } from '../../models/pictures/screen';
import { callScripted, modelOfFile } from '../../models/scripted';

const model = modelOfFile();
const exporter = new InMemorySpanExporter();

beforeAll(() => {
  const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
  telemetry.tracing = { tracer: provider.getTracer('test'), capturesContent: true, ratio: 1 };
});
beforeEach(() => exporter.reset());
afterAll(() => closeMcpServers());

function attributes(name: string): unknown[] {
  return exporter.getFinishedSpans().flatMap((span) => span.attributes[`gen_ai.${name}`] ?? []);
}

/** Runs an agent whose model calls a tool with the result `found`, and then answers. */
async function lookUp(
  prompt: string,
  found: unknown,
  finish: 'stop' | 'content-filter' = 'stop',
): Promise<void> {
  const clerk = modelAgent({
    name: 'clerk',
    description: 'looks up',
    model: 'anthropic/asked',
    instructions: 'Help.',
    tools: {
      lookup: { description: 'looks up', input: z.object({}), effect: 'read', run: async () => found },
    },
  });
  await callScripted(model, clerk, prompt, ({ messages }) =>
    messages.at(-1)?.role === 'tool'
      ? { kind: 'answer', text: 'Done', finish }
      : { kind: 'answer', toolCalls: [{ name: 'lookup', input: {} }] },
  );
}

test('finish reasons have the names of the conventions', async () => {
  await expect(lookUp('Find it', 'it', 'content-filter')).rejects.toMatchObject({ type: 'ModelRefused' });
  expect(attributes('response.finish_reasons')).toEqual(['tool_call', 'content_filter']);
  expect(attributes('output.messages').map((json) => JSON.parse(String(json)) as unknown)).toMatchObject([
    [{ finish_reason: 'tool_call' }],
    [{ finish_reason: 'content_filter' }],
  ]);
});

test('a long text is shortened inside the JSON, and the newest messages stay complete', async () => {
  await lookUp('"🙂\n'.repeat(20_000), 'the newest result');
  const json = String(attributes('input.messages').at(-1));
  expect(json.length).toBeGreaterThan(31_900);
  expect(json.length).toBeLessThanOrEqual(32_000);
  expect(JSON.parse(json)).toMatchObject([
    { role: 'system' },
    { role: 'user', parts: [{ type: 'text', content: expect.stringMatching(/"🙂[^]*…$/) }] },
    { role: 'assistant', parts: [{ type: 'tool_call', name: 'lookup' }] },
    { role: 'tool' },
  ]);
  expect(json).toContain('the newest result');
});

test('a result without long texts keeps its first entries', async () => {
  await lookUp('Find it', { rows: Array.from({ length: 20_000 }, (_, id) => ({ id })) });
  const json = String(attributes('tool.call.result')[0]);
  expect(json.length).toBeLessThanOrEqual(32_000);
  const { rows } = JSON.parse(json) as { rows: unknown[] };
  expect([rows[0], rows[2000]]).toEqual([{ id: 0 }, { id: 2000 }]);
});

test.each([
  ['an MCP tool', { mcp }],
  ['an ordinary tool', { tools }],
])('messages have only the type of a picture from %s', async (_kind, fields) => {
  const desk = modelAgent({
    name: 'desk',
    description: 'Helps',
    model: 'anthropic/claude-haiku-4-5',
    instructions: 'Look.',
    ...fields,
  });
  await callScripted(model, desk, 'Go', ({ turn }) => (turn === 1 ? shoot({}) : 'done'));
  const json = String(attributes('input.messages').at(-1));
  expect(json).not.toMatch(BASE64);
  expect(json).toContain('The login page');
  expect(json).toContain('{"type":"image-data"}');
});
