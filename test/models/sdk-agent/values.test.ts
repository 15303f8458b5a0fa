// Files, efforts, denials and headers of AI SDK 7 keep their meaning in Cadre.
// oxlint-disable typescript/no-explicit-any -- `loadSdk` has no types.
import { createOpenAI } from '@ai-sdk/openai';
import { createAnthropic as createAnthropic6 } from 'anthropic-6';
import { createOpenAI as createOpenAI6 } from 'openai-6';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { callTask } from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { loadSdk } from '../../support/sdk-versions';
import { callScripted, modelOfFile } from '../scripted';

Reflect.set(globalThis, 'AI_SDK_LOG_WARNINGS', false);

const ai = loadSdk(7);
const server = modelOfFile();
const [CLAUDE, GPT] = ['anthropic/claude-haiku-5-5', 'openai/gpt-6-luna'];
const PNG =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';
const inputSchema = z.object({});
const described = { name: 'desk', description: 'Helps' };
const read = { effect: 'read', trusted: true };

const makePlain = (more: object): any => modelAgent({ ...described, instructions: 'Help.', ...more });
const makeLoop = (settings: object, more: object = {}): any =>
  modelAgent({ ...described, agent: new ai.ToolLoopAgent(settings), ...more });
const makeFramework = ({ model, ...settings }: any): any =>
  defineAgent({
    ...described,
    input: z.string(),
    output: z.string(),
    act: async (prompt, context) =>
      (
        await ai.generateText({
          ...settings,
          model: context.model(model),
          prompt,
          stopWhen: ai.isStepCount(2),
        })
      ).text,
  });

/** Returns the body of the last request. The model first calls `tool`, if there is one. */
async function readSent(agent: any, tool?: string): Promise<string> {
  await callScripted(server, agent, 'Hello', ({ turn }) =>
    tool && turn === 1 ? { kind: 'answer', toolCalls: [{ name: tool, input: {} }] } : 'Done.',
  );
  return JSON.stringify(server.calls.at(-1)?.request.body);
}

describe.each([CLAUDE, GPT])('%s', (model) => {
  test.each([
    [PNG, { type: 'data', data: Buffer.from(PNG, 'base64') }],
    ['https://example.com/a.png', { type: 'url', url: new URL('https://example.com/a.png') }],
  ])("gets a tool's picture as a picture (%#)", async (text, data) => {
    const toModelOutput = () => ({ type: 'content', value: [{ type: 'file', mediaType: 'image', data }] });
    const shot = { description: 'Takes a screenshot', inputSchema, execute: () => 'taken', toModelOutput };
    const prepareStep = (step: any) => ({
      model: ai.wrapLanguageModel({ model: step.model, middleware: {} }),
    });
    for (const agent of [
      makeLoop({ model, tools: { shot }, prepareStep }, { rights: { shot: read } }),
      makePlain({ model, tools: { shot: { ...shot, ...read } } }),
      makeLoop({ model, tools: { shot } }, { rights: { shot: read } }),
      makeFramework({ model, tools: { shot } }),
    ]) {
      const sent = await readSent(agent, 'shot');
      expect(sent).toContain(text);
      expect(sent).toMatch(/"type":"(?:input_)?image"/);
    }
  });

  test('gets the files of a prompt', async () => {
    const prompt = () => [
      { type: 'file', mediaType: 'image', data: { type: 'data', data: PNG } },
      { type: 'file', mediaType: 'text', data: { type: 'text', text: 'My notes' } },
    ];
    for (const agent of [makePlain({ model, prompt }), makeLoop({ model }, { prompt })]) {
      const sent = await readSent(agent);
      for (const text of [PNG, 'image/png', 'My notes']) expect(sent).toContain(text);
    }
  });
});

describe('a reference to an upload', () => {
  const data = { type: 'reference', reference: { openai: 'file-1', anthropic: 'file_2' } };
  const file = { type: 'file', mediaType: 'application/pdf', data };
  const prompt = () => [file];

  test.each([
    [6, createOpenAI6],
    [7, createOpenAI],
  ])('reaches OpenAI through a model of AI SDK %i', async (_version, create) => {
    for (const make of [
      (model: object) => makePlain({ model, prompt }),
      (model: object) => makeLoop({ model }, { prompt }),
    ]) {
      // `ScriptedModel` has no uploads.
      const fetch = jest.fn().mockResolvedValue(new Response('{}', { status: 400 }));
      await expect(readSent(make(create({ apiKey: 'any', fetch })('gpt-6-luna')))).rejects.toThrow('400');
      expect(fetch.mock.calls[0][1].body).toContain('"file_id":"file-1"');
    }
  });

  test('fails before a call that cannot send it', async () => {
    const model = createAnthropic6({ apiKey: 'any', fetch: jest.fn() })('claude-haiku-5-5');
    await expect(readSent(makePlain({ model, prompt }))).rejects.toThrow(/was not asked.*a reference/);
  });

  test.each([
    [file, 'application'],
    [{ ...file, data: { type: 'url', url: new URL('https://example.com/lease') } }, 'application/pdf'],
  ])("or a URL in a tool's result reaches the model of a plain agent (%#)", async (part, mediaType) => {
    const model: any = {
      ...makeModel(['shot']),
      provider: 'openai.responses',
      supportedUrls: { '*/*': [/^https:/] },
    };
    const doGenerate = jest.spyOn(model, 'doGenerate');
    const toModelOutput = () => ({ type: 'content', value: [part] });
    await runTask(
      makePlain({ model, tools: { shot: { inputSchema, execute: () => 1, toModelOutput, ...read } } }),
    );
    const { prompt: sent } = (doGenerate.mock.lastCall as any)[0];
    expect(sent.at(-1).content[0].output.value).toMatchObject([{ ...part, mediaType }]);
  });
});

test.each(['media', 'image-data', 'file-data'])(
  "a `%s` part of AI SDK 6 in a tool's result is sent as a picture, without a warning",
  async (type) => {
    const log = jest.fn();
    Reflect.set(globalThis, 'AI_SDK_LOG_WARNINGS', log);
    const toModelOutput = () => ({ type: 'content', value: [{ type, mediaType: 'image/png', data: PNG }] });
    const shot = { inputSchema, execute: () => 'taken', toModelOutput };
    const prompt = () => [{ type: 'image', image: PNG }];
    for (const agent of [
      makePlain({ model: CLAUDE, prompt, tools: { shot: { ...shot, ...read } } }),
      makeLoop({ model: CLAUDE, tools: { shot } }, { prompt, rights: { shot: read } }),
    ])
      expect((await readSent(agent, 'shot')).match(/"type":"image"/g)).toHaveLength(2);
    Reflect.set(globalThis, 'AI_SDK_LOG_WARNINGS', false);
    expect(log).not.toHaveBeenCalled();
  },
);

test("a ToolLoopAgent without `onWarning` logs the provider's warnings", async () => {
  const log = jest.fn();
  Reflect.set(globalThis, 'AI_SDK_LOG_WARNINGS', log);
  await readSent(makeLoop({ model: createOpenAI()('gpt-6-luna'), topK: 3 }));
  Reflect.set(globalThis, 'AI_SDK_LOG_WARNINGS', false);
  expect(log.mock.calls).toMatchObject([[{ warnings: [{ feature: 'topK' }] }]]);
});

test('a prompt with an invalid file is refused', async () => {
  const prompt = () => [{ type: 'file', mediaType: 'image/png', data: { type: 'data', data: 5 } }];
  await expect(readSent(makePlain({ model: GPT, prompt }))).rejects.toThrow('file part');
});

test('`reasoning` reaches a model of context.model, unless its provider options have an effort', async () => {
  const settings = { model: GPT, reasoning: 'high' };
  const providerOptions = { openai: { reasoningEffort: 'low' } };
  expect(await readSent(makeFramework(settings))).toContain('"effort":"high"');
  expect(await readSent(makeFramework({ ...settings, providerOptions }))).toContain('"effort":"low"');
});

/** Returns the result of a task with `desk`, and all that it has stored. */
async function runTask(desk: any): Promise<{ result: unknown; stored: string }> {
  const task = defineTask({
    ...described,
    name: 'help',
    input: z.null(),
    run: (_input, { call }) => call(desk, 'go'),
  });
  const artifacts = new MemoryArtifacts();
  const writes = jest.spyOn(artifacts, 'record');
  const config = defineTeam({ agents: [desk], tasks: [task] });
  const answers = { '2.approval': 'yes', '3.approval': 'yes' };
  const result = await callTask('help', null, { config, artifacts, answers, full: true });
  return { result, stored: writes.mock.calls.map(([, content]) => Buffer.from(content).toString()).join() };
}

/** Returns a model that calls the tools in `answers`, and then ends. */
function makeModel(...answers: string[][]): object {
  const doGenerate = async () => {
    const calls = (answers.shift() ?? []).map((name) => ({
      type: 'tool-call',
      toolCallId: name,
      toolName: name,
      input: '{}',
    }));
    return {
      content: [{ type: 'text', text: 'Fine.' }, ...calls],
      finishReason: { unified: calls.length > 0 ? 'tool-calls' : 'stop' },
      usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } },
      response: { headers: { 'x-request-id': 'secret-id' } },
      warnings: [],
    };
  };
  return { specificationVersion: 'v4', provider: 'own', modelId: 'one', supportedUrls: {}, doGenerate };
}

test.each([false, true])(
  'a denied call does not run, and hooks see it as in the SDK (waits: %s)',
  async (approval) => {
    const makeAgent = () => {
      const seen: string[] = [];
      const noteCall = (kind: string) => (event: any) => void seen.push(`${kind} ${event.toolCall.toolName}`);
      const show = ({ content }: any) =>
        JSON.stringify(content, ['type', 'approved', 'reason', 'isAutomatic', 'toolCall', 'toolName']);
      const tool = (name: string) => ({ inputSchema, execute: () => (seen.push(`run ${name}`), 'ok') });
      const integrations = {
        onToolExecutionEnd: (event: any) => event.toolCall.toolName === 'pay' && noteCall('telemetry')(event),
        executeTool: (event: any) => (
          event.toolCall.toolName === 'pay' && noteCall('span')(event), event.execute()
        ),
      };
      const agent = new ai.ToolLoopAgent({
        model: makeModel(['pay', 'book'], ['mail']),
        tools: { pay: tool('pay'), book: tool('book'), mail: tool('mail') },
        toolApproval: { pay: () => (seen.push('rule'), { type: 'denied', reason: 'over the limit' }) },
        telemetry: { integrations },
        onToolExecutionStart: noteCall('start'),
        onToolExecutionEnd: noteCall('end'),
        onStepEnd: (step: any) => seen.push(show(step)),
        onEnd: ({ steps }: any) => seen.push(...steps.map(show)),
      });
      return { agent, seen };
    };
    const [alone, inCadre] = [makeAgent(), makeAgent()];
    await alone.agent.generate({ prompt: 'Pay.' });
    const rights = {
      pay: { trusted: true, onFailure: 'return' as const },
      book: { trusted: true, approval },
      mail: { trusted: true, approval },
    };
    await runTask(modelAgent({ ...described, agent: inCadre.agent, rights }));
    expect(inCadre.seen).toEqual(alone.seen);
    expect(alone.seen).not.toContain('run pay');
  },
);

test('hooks and frameworks get the headers of a response, and no record has them', async () => {
  const ids: unknown[] = [];
  const onStepEnd = ({ response }: any) => void ids.push(response.headers?.['x-request-id']);
  const agents = [
    makeFramework({ model: makeModel(), onStepEnd }),
    makeLoop({ model: makeModel(), onStepEnd }),
  ];
  for (const agent of agents) {
    const { stored } = await runTask(agent);
    expect([stored.includes('Fine.'), stored.includes('secret-id')]).toEqual([true, false]);
  }
  expect(ids).toEqual(agents.map(() => 'secret-id'));
});

test('hooks get the headers of a streamed response', async () => {
  const onStepEnd = jest.fn();
  await readSent(makeLoop({ model: GPT, onStepEnd }));
  expect(onStepEnd.mock.calls[0][0].response.headers['content-type']).toContain('event-stream');
});
