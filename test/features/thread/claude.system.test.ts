// Threads with Claude, whose thinking is bound to the conversation and whose own tools may pause a turn.
import { anthropic } from '@ai-sdk/anthropic';
import { ToolLoopAgent } from 'ai';
import { modelAgent } from '../../../src';
import type { Thread } from '../../../src/features/thread/client/thread';
import { idempotencyKey } from '../../../src/core/attempt/envelope';
import { StepInbox } from '../../../src/storage/step-inbox';
import { type ScriptedReply, type ScriptedRequest, ScriptedModel } from '../../../src/testing/scripted-model';
import { claudeAnswer, found, said, searching } from '../../models/provider-answers';
import { until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const CLAUDE = 'anthropic/claude-haiku-5-5';
let instructions = 'Help.';
const chat = modelAgent({
  name: 'chat',
  description: 'Chats',
  model: CLAUDE,
  instructions: () => instructions,
});
const desk = modelAgent({
  name: 'desk',
  description: 'Takes over',
  model: CLAUDE,
  instructions: 'Take over.',
});
const reporter = modelAgent({
  name: 'reporter',
  description: 'Reports',
  handoffs: [desk],
  agent: new ToolLoopAgent({
    model: CLAUDE,
    tools: { web_search: anthropic.tools.webSearch_20250305() },
  }),
});

let model: ScriptedModel;
let cadre: ServerCadre;
beforeAll(async () => {
  model = await ScriptedModel.start(() => '', { strict: true });
  Object.assign(process.env, { ANTHROPIC_BASE_URL: model.url, ANTHROPIC_API_KEY: 'key' });
  cadre = await startServerCadre([chat, reporter]);
});
afterAll(() => Promise.all([cadre.close(), model.close()]));
beforeEach(() => {
  model.calls.length = 0;
  model.becomes(thinks);
});

function thinks({ messages, system }: ScriptedRequest): ScriptedReply {
  if (system.startsWith('Summarise')) return 'the gist';
  const word = messages.at(-1)?.text.split(' ')[0];
  return { kind: 'answer', reasoning: `thought ${word}`, text: `re: ${word}` };
}
const say = async (thread: Thread, text: string): Promise<string> => (await thread.send(text)).result();
const thoughtsSent = (): string[] =>
  model.calls.map(({ request }) =>
    [...JSON.stringify(request.body).matchAll(/thought (\d)/g)].map(([, n]) => n).join(''),
  );

test('a thread answers after new instructions, and sends back the reasoning since then', async () => {
  const thread = cadre.client.thread('deployed', { agent: 'chat' });
  for (const number of [1, 2, 3, 4, 5, 6, 7]) {
    if (number === 3 || number === 6) instructions += ' Be polite.';
    expect(await say(thread, `${number}`)).toBe(`re: ${number}`);
  }
  expect(thoughtsSent()).toEqual(['', '1', '', '3', '34', '', '6']);
  expect(model.calls.at(-1)?.request.messages).toHaveLength(13);
  expect((await thread.cost()).total.calls).toBe(7);
});

test('a thread answers after a summary that keeps its newest turn', async () => {
  const thread = cadre.client.thread('summarised', { agent: 'chat' });
  for (const number of [1, 2, 3, 4, 5, 6, 7])
    expect(await say(thread, `${number} ${'x'.repeat(60_000)}`)).toBe(`re: ${number}`);
  expect(thoughtsSent()).toEqual(['', '1', '12', '123', '1234', '', '', '6']);
  expect(model.calls.at(-1)?.request.messages[0]?.text).toMatch(/^Summary/);
});

test('a paused search is one answer in the thread and in its stream, and a text of the caller waits for its end', async () => {
  const thread = cadre.client.thread('searched', { agent: 'reporter' });
  const gates = new Gates();
  model.becomes(async (request) => {
    if (request.call === 2) return claudeAnswer(request, [found('s1'), said('Two.')]);
    if (request.call > 2) return 'In Rome too.';
    gates.open('asked');
    await gates.pass('said');
    return claudeAnswer(request, [said('One. '), searching('s1')], 'pause_turn');
  });
  const turn = await thread.send('news?');
  await gates.pass('asked');
  const { root } = (await turn.describe()).state;
  const { texts } = new StepInbox(
    cadre.client.artifacts,
    idempotencyKey({ root, step: 'answer', kind: 'act' }),
  );
  const stored = until(async () => (await texts.read()).length > 0).then(() => gates.open('said'));
  await Promise.all([turn.say('And in Rome?'), stored]);
  expect(await turn.result()).toBe('In Rome too.');
  expect(model.calls.map(({ request }) => request.messages.at(-1)?.role)).toEqual([
    'user',
    'assistant',
    'user',
  ]);
  const result = { tool: 'web_search', output: [expect.objectContaining({ title: 'News' })] };
  expect((await thread.messages()).at(-1)?.parts).toMatchObject([
    { text: 'One. ' },
    result,
    { text: 'Two.' },
    { text: 'In Rome too.' },
  ]);
  const parts = [];
  for await (const part of turn.parts()) parts.push(part);
  expect(parts.filter(({ type }) => type === 'toolResult')).toMatchObject([result]);

  model.becomes((request) =>
    claudeAnswer(request, [said('Look. '), searching('s2'), found('s2'), said('Sun.')]),
  );
  await say(thread, 'tomorrow?');
  expect((await thread.messages()).at(-1)).toMatchObject({
    text: 'Look. Sun.',
    parts: [result, { text: 'Look. Sun.' }],
  });
});

test('a search that a handoff leaves without a result is not sent in later turns', async () => {
  const handoff = { type: 'tool_use', id: 't1', name: 'transfer_to_desk', input: {} };
  model.becomes((request) =>
    request.call === 1 ? claudeAnswer(request, [searching('s1'), handoff], 'tool_use') : 'Here.',
  );
  const thread = cadre.client.thread('handed', { agent: 'reporter' });
  await say(thread, 'news?');
  // Only a change of the agent's name ends the handoff.
  await say(cadre.client.thread('handed', { agent: 'chat' }), 'hello');
  await say(thread, 'again');
  const sent = JSON.stringify(model.calls.at(-1)?.request.body['messages']);
  expect(sent).toContain('"tool_use"');
  expect(sent).not.toContain('server_tool_use');
});
