// Wraps existing agents of the AI SDK without changing them.
import { z } from 'zod';
import { toolContext } from '../../src/models/tools/tool-context';
import { Output, ToolLoopAgent, hasToolCall, stepCountIs, tool } from 'ai';
import { modelAgent } from '../../src/models/model-agent';
import { openModel } from '../../src/models/providers/providers';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { TemporaryFolder } from '../support/temporary-folder';
import { callScripted, modelOfFile } from './scripted';
import type { AgentContext } from '../../src/activities/agent-context';
import { callAgent } from '../../src/testing/call-agent';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();

const weather = z.object({ city: z.string() });
const asks = { kind: 'answer', toolCalls: [{ name: 'weather', input: { city: 'Rome' } }] } as const;

test('a wrapped agent keeps its instructions, tools, output and hooks, and its calls are recorded and not retried', async () => {
  const seen: unknown[] = [];
  const agent = new ToolLoopAgent({
    model: await openModel('anthropic/claude-sonnet-4-6'),
    instructions: 'You know the weather.',
    temperature: 0.5,
    tools: {
      weather: tool({
        inputSchema: weather,
        execute: async function* ({ city }, options) {
          seen.push(toolContext(options).idempotencyKey);
          yield 'asking';
          yield `sun in ${city}`;
        },
        toModelOutput: ({ output }) => ({ type: 'json', value: { said: output } }),
      }),
    },
    output: Output.object({ schema: z.object({ sun: z.boolean() }) }),
    onStepFinish: ({ toolResults }) => void seen.push(...toolResults.map(({ output }) => output)),
    maxRetries: 4,
  });
  const wrapped = modelAgent({
    name: 'forecaster',
    description: 'forecasts',
    agent,
    rights: { weather: { effect: 'read' } },
  });
  expect(wrapped.resolvedPolicy.breaker?.key).toBe('anthropic/claude-sonnet-4-6');

  const artifacts = new FileArtifactStore(folder.path);
  const failing = callScripted(
    model,
    wrapped,
    {},
    ({ turn }) => (turn === 1 ? asks : { kind: 'error', status: 529 }),
    { artifacts },
  );
  await expect(failing).rejects.toMatchObject({ type: 'ModelUnavailable' });
  expect(model.calls).toHaveLength(2);

  const { output } = await callScripted(
    model,
    wrapped,
    {},
    () => ({ kind: 'answer', output: { sun: true } }),
    { artifacts, attempt: 2 },
  );
  expect(output).toEqual({ sun: true });
  expect(model.calls).toHaveLength(1);
  // The tool ran once, and the retry continued after its step.
  expect(seen).toEqual([expect.stringMatching(/tool-[0-9a-f]{16}-1$/), 'sun in Rome']);
  const [{ request } = { request: undefined }] = model.calls;
  expect(request?.temperature).toBe(0.5);
  expect(request?.system).toMatch(/^You know the weather\.[\s\S]*<untrusted id=/);
  expect(request?.messages.at(-1)?.text).toMatch(/from="tool weather">\n\{"said":"sun in Rome"\}\n/);
});

test('an answer that does not match its output schema is sent back', async () => {
  const agent = new ToolLoopAgent({
    model: 'openai/gpt-6-luna',
    output: Output.object({ schema: z.object({ sun: z.boolean() }) }),
  });
  const wrapped = modelAgent({ name: 'forecaster', description: 'forecasts', agent });
  const { output, decisions } = await callScripted(model, wrapped, {}, () =>
    model.calls.length === 1 ? '{"sun":"yes"}' : '{"sun":true}',
  );
  expect(output).toEqual({ sun: true });
  expect(decisions).toMatchObject([{ type: 'answerSentBack' }]);
});

test('a model that its hooks choose is also recorded, once', async () => {
  const other = await openModel('compatible/other');
  const agent = new ToolLoopAgent({
    model: await openModel('openai/first'),
    prepareCall: ({ instructions: _none, ...options }) => ({ ...options, instructions: 'Prepared.' }),
    prepareStep: ({ stepNumber, model: own }) => ({ model: stepNumber === 0 ? own : other }),
    tools: { weather: tool({ inputSchema: weather, execute: () => 'sun' }) },
    stopWhen: stepCountIs(9),
  });
  const wrapped = modelAgent({
    name: 'forecaster',
    description: 'forecasts',
    agent,
    rights: { weather: { effect: 'read' } },
  });
  const { usage } = await callScripted(model, wrapped, {}, ({ turn }) => (turn === 1 ? asks : 'sun'));
  expect(usage.map(({ model: name, calls }) => [name, calls])).toEqual([
    ['compatible/other', 1],
    ['openai/first', 1],
  ]);
  expect(model.calls.map(({ request }) => request.model)).toEqual(['first', 'other']);
  expect(model.calls[0]?.request.system).toMatch(/^Prepared\./);
});

test('an agent that stops with a tool call has no answer, which is a failure', async () => {
  const agent = new ToolLoopAgent({
    model: 'openai/gpt-6-luna',
    tools: { weather: tool({ inputSchema: weather, execute: () => 'sun' }) },
    stopWhen: hasToolCall('weather'),
  });
  const wrapped = modelAgent({
    name: 'forecaster',
    description: 'forecasts',
    agent,
    rights: { weather: { effect: 'read' } },
  });
  const failing = callScripted(model, wrapped, {}, () => asks);
  await expect(failing).rejects.toMatchObject({
    type: 'ModelOutputInvalid',
    message: expect.stringMatching(
      /^The model ended with tool calls instead of an answer: weather.*`stopWhen`/,
    ),
  });
});

test('the permissions of each tool must be given', () => {
  const agent = new ToolLoopAgent({
    model: 'openai/gpt-6-luna',
    tools: { weather: tool({ inputSchema: weather, execute: () => 'sun' }) },
  });
  expect(() => modelAgent({ name: 'forecaster', description: 'forecasts', agent })).toThrow(
    /`rights` of agent "forecaster".*Missing: weather/,
  );
});

test.each<[string, (context: AgentContext) => AgentContext]>([
  ['spread', (context) => ({ ...context })],
  ['spread with another heartbeat', (context) => ({ ...context, heartbeat: () => context.heartbeat() })],
  [
    'made of its entries',
    (context) => Object.fromEntries(Object.entries(context)) as unknown as AgentContext,
  ],
])('an output is transformed only once if the context is a copy: %s', async (_how, copy) => {
  const inner = modelAgent({
    name: 'tagger',
    description: 'tags',
    model: 'openai/gpt-6-luna',
    instructions: 'Tag it.',
    output: z.object({ tags: z.string().transform((text) => text.split(',')) }),
  });
  const outer: typeof inner = { ...inner, act: (input, context) => inner.act(input, copy(context)) };
  model.becomes(() => ({ kind: 'answer', output: { tags: 'a,b' } }));
  expect((await callAgent(outer, 'text')).output).toEqual({ tags: ['a', 'b'] });
});

test('toolContext names the fix if a tool runs outside Cadre', () => {
  expect(() => toolContext({ toolCallId: 'a' })).toThrow('run the tool in a modelAgent');
});
