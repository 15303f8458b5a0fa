// Tools that the provider runs, such as its web search.
import { anthropic } from '@ai-sdk/anthropic';
import { openai } from '@ai-sdk/openai';
import { Output, ToolLoopAgent, tool } from 'ai';
import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { TemporaryFolder } from '../../support/temporary-folder';
import { claudeAnswer, found, said, searching } from '../provider-answers';
import { callScripted, modelOfFile } from '../scripted';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();

const clock = tool({ inputSchema: z.object({}), execute: () => 'noon' });
const reporter = (options: object = {}, settings: object = {}) =>
  modelAgent({
    name: 'reporter',
    description: 'Reports',
    agent: new ToolLoopAgent({
      model: 'anthropic/claude-haiku-5-5',
      tools: { web_search: anthropic.tools.webSearch_20250305(), clock },
      ...settings,
    }),
    rights: { clock: { effect: 'read' } },
    ...options,
  });

const inOrder =
  (...answers: ((request: ScriptedRequest) => ScriptedReply)[]) =>
  (request: ScriptedRequest): ScriptedReply =>
    answers[request.call - 1]?.(request) ?? { kind: 'error', status: 400, message: 'one call too many' };
const answers =
  (...given: Parameters<typeof claudeAnswer> extends [unknown, ...infer Rest] ? Rest : never) =>
  (request: ScriptedRequest): ScriptedReply =>
    claudeAnswer(request, ...given);
const sent = (call: number) =>
  model.calls[call - 1]?.request.body as {
    messages: { role: string; content: { type: string }[] }[];
    tools?: { name: string }[];
    container?: string;
  };

describe.each([true, false])('with stream: %s', (stream) => {
  test('an answer that used the web search of Anthropic is the result', async () => {
    const script = answers([said('I will look. '), searching('s1'), found('s1'), said('It rains.')]);
    const { output } = await callScripted(model, reporter({ stream }), 'news?', script);
    expect(output).toBe('I will look. It rains.');
  });

  test.each([
    ['after a search', [said('One. '), searching('s1'), found('s1')], [said('Two.')]],
    ['before the result of a search', [said('One. '), searching('s1')], [found('s1'), said('Two.')]],
  ])('a turn that pauses %s continues in its container', async (_when, first, rest) => {
    const container = { id: 'container_7', expires_at: '2030-01-01T00:00:00Z' };
    const script = inOrder(answers(first, 'pause_turn', { container }), answers(rest));
    const { output, decisions } = await callScripted(model, reporter({ stream }), 'news?', script);
    expect(output).toBe('One. Two.');
    expect(decisions).toEqual([]);
    expect(sent(2).messages.map(({ role }) => role)).toEqual(['user', 'assistant']);
    expect(sent(2).messages[1]?.content.map(({ type }) => type)).toEqual(first.map(({ type }) => type));
    expect(sent(2).tools).toEqual(sent(1).tools);
    expect(sent(2).container).toBe('container_7');
  });
});

test('an answer that used the web search of OpenAI is the result', async () => {
  const output = [
    { type: 'web_search_call', id: 'ws_1', status: 'completed', action: { type: 'search', query: 'news' } },
    {
      type: 'message',
      id: 'msg_1',
      role: 'assistant',
      content: [{ type: 'output_text', text: 'It rains.', annotations: [] }],
    },
  ];
  const body = JSON.stringify({ id: 'resp_1', output, usage: { input_tokens: 10, output_tokens: 5 } });
  const agent = reporter(
    { stream: false },
    { model: 'openai/gpt-6-luna', tools: { web_search: openai.tools.webSearch(), clock } },
  );
  expect((await callScripted(model, agent, 'news?', () => ({ kind: 'raw', body }))).output).toBe('It rains.');
});

const pause = (request: ScriptedRequest): ScriptedReply =>
  claudeAnswer(
    request,
    [said('Half. '), searching(`s${request.call}`), found(`s${request.call}`)],
    'pause_turn',
  );

test('a retry continues after the recorded pauses, which are not repairs', async () => {
  const artifacts = new FileArtifactStore(folder.path);
  const outage = inOrder(pause, pause, pause, pause, () => ({ kind: 'error', status: 529 }));
  await expect(callScripted(model, reporter(), 'news?', outage, { artifacts })).rejects.toMatchObject({
    type: 'ModelUnavailable',
  });
  const { output } = await callScripted(model, reporter(), 'news?', answers([said('Whole.')]), {
    artifacts,
    attempt: 2,
  });
  expect(output).toBe('Half. Half. Half. Half. Whole.');
  expect(model.calls).toHaveLength(1);
});

test('a turn that is still paused after its last step fails, instead of returning half an answer', async () => {
  await expect(callScripted(model, reporter({ maxSteps: 3 }), 'news?', pause)).rejects.toMatchObject({
    type: 'ModelOutputInvalid',
    message: expect.stringContaining('maxSteps'),
  });
  expect(model.calls).toHaveLength(3);
});

test('the last allowed call keeps only the tools of the provider while one of them is open', async () => {
  const ours = { type: 'tool_use', id: 't1', name: 'clock', input: {} };
  const script = inOrder(answers([searching('s1'), ours], 'tool_use'), answers([found('s1'), said('Done.')]));
  const { output } = await callScripted(model, reporter({ maxSteps: 2 }), 'news?', script);
  expect(output).toBe('Done.');
  expect(sent(2).tools?.map(({ name }) => name)).toEqual(['web_search']);
});

test('a repair keeps the search, and JSON is read without the text before a pause', async () => {
  const agent = reporter({}, { output: Output.object({ schema: z.object({ rain: z.boolean() }) }) });
  const script = inOrder(
    answers([searching('s0'), found('s0'), said('no JSON')]),
    pause,
    answers([said('{"rain":true}')]),
  );
  expect((await callScripted(model, agent, 'news?', script)).output).toEqual({ rain: true });
  expect(sent(2).messages[1]?.content.map(({ type }) => type)).toContain('web_search_tool_result');
});

test.each([
  ['empty', [], 'end_turn'],
  ['cut off', [said('It rai'), searching('s2')], 'max_tokens'],
  ['cut off by a full context', [said('It rai')], 'model_context_window_exceeded'],
])('the repair of an answer that is %s keeps the tools that have run', async (_what, rest, reason) => {
  const script = inOrder(
    answers([searching('s1'), found('s1'), ...rest], reason),
    answers([said('It rains.')]),
  );
  expect((await callScripted(model, reporter(), 'news?', script)).output).toBe('It rains.');
  expect(sent(2).messages.map(({ content }) => content.map(({ type }) => type))).toEqual([
    ['text'],
    ['server_tool_use', 'web_search_tool_result'],
    ['text'],
  ]);
  expect(JSON.stringify(sent(2))).not.toContain('already run');
});

test('a repair names the write of a hosted tool, which OpenAI does not get again without storage', async () => {
  const call = {
    type: 'mcp_call',
    id: 'mcp_1',
    status: 'completed',
    server_label: 'tracker',
    name: 'open',
    arguments: '{}',
    output: 'T-1',
  };
  const body = JSON.stringify({
    id: 'resp_1',
    output: [call],
    usage: { input_tokens: 10, output_tokens: 5 },
  });
  const tracker = openai.tools.mcp({ serverLabel: 'tracker', serverUrl: 'http://app.test' });
  const agent = reporter({ stream: false }, { model: 'openai/gpt-6-luna', tools: { tracker, clock } });
  await callScripted(
    model,
    agent,
    'Open one.',
    inOrder(
      () => ({ kind: 'raw', body }),
      () => 'Opened.',
    ),
  );
  expect(model.calls[1]?.request.messages.at(-1)?.text).toContain('do not repeat their calls: mcp.open.');
});
