// The requests between the model's last piece and the end of the response, and the bytes that stay.
import { z } from 'zod';
import { defineAgent, modelAgent } from '../../../../src';
import { TaskHandle } from '../../../../src/assembly/task-handle';
import { TaskLog } from '../../../../src/client/event-log/task-log';
import { CadreError } from '../../../../src/core/errors/failures';
import { threadKey } from '../../../../src/core/thread/turn';
import { type ChatHandler, chatHandler } from '../../../../src/entries/http';
import { Transcript, TurnRecords } from '../../../../src/storage/thread/thread-store';
import type { ScriptedReply } from '../../../../src/testing/scripted-model';
import { endTurn } from '../../../../src/features/thread/worker/end-turn';
import { readShownParts } from '../../../../src/features/thread/worker/streamed-parts';
import { modelOfFile } from '../../../models/scripted';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const model = modelOfFile();
const tool = { description: 'For tests', input: z.object({}), effect: 'read', trusted: true } as const;
const cart = { items: 0 };
const support = modelAgent({
  name: 'support',
  description: 'For tests',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  tools: {
    order: { ...tool, run: () => ({ notes: 'n'.repeat(1300) }) },
    add: {
      ...tool,
      run: (_input, { stream }) => {
        cart.items += 1;
        stream({ type: 'data-cart', id: 'cart', data: cart });
        stream({ type: 'data-hint', data: 'soon', transient: true });
        return cart;
      },
    },
    pay: { ...tool, approval: true, run: () => 'paid' },
  },
});

const adviser = modelAgent({
  name: 'adviser',
  description: 'For tests',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  tools: { order: { ...tool, run: () => 'shipped' } },
});
const wrapped = defineAgent({
  ...adviser,
  async act(input, context) {
    const answer = await adviser.act(input, context);
    context.stream({ type: 'data-suggestions', data: ['Track it'] });
    return answer;
  },
});

const shipper = modelAgent({
  name: 'shipper',
  description: 'For tests',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  tools: { ship: { ...tool, effect: 'write', run: () => 'shipped' }, order: { ...tool, run: () => 'open' } },
});

let cadre: ServerCadre;
let handler: ChatHandler;
beforeAll(async () => {
  cadre = await startServerCadre([support, wrapped, shipper]);
  handler = chatHandler({
    client: () => cadre.client,
    authorize: (_request, { chatId }) => ({
      thread: chatId,
      agent: chatId.startsWith('shipper') ? 'shipper' : 'support',
      approver: 'ada',
    }),
  });
});
afterAll(() => cadre.close());
afterEach(() => jest.restoreAllMocks());

function replies(...all: ScriptedReply[]): void {
  model.becomes(() => all.shift() ?? { kind: 'error', status: 400, message: 'No reply is left' });
}
function call(name: string, fields: object = {}): ScriptedReply {
  return { kind: 'answer', toolCalls: [{ name, input: {} }], ...fields };
}
function transcriptOf(id: string): Transcript {
  const { temporal, artifacts } = cadre.client;
  return new Transcript(artifacts, threadKey(temporal.options.namespace, cadre.client.cadre, id));
}

test('a turn with a tool ends without reading its history again, and with few requests to the store', async () => {
  const { artifacts, temporal } = cadre.client;
  const chat = new BrowserChat(handler, { id: 'counted' });
  replies(call('order'), 'Shipped.');
  const requests: string[] = [];
  const [recall, record] = [artifacts.recall.bind(artifacts), artifacts.record.bind(artifacts)];
  jest.spyOn(artifacts, 'recall').mockImplementation((name) => (requests.push(`read ${name}`), recall(name)));
  jest
    .spyOn(artifacts, 'record')
    .mockImplementation((name, content) => (requests.push(`write ${name}`), record(name, content)));
  const events = jest.spyOn(TaskLog.prototype, 'events');
  await chat.sendMessage({ text: 'Where is it?' });
  const ending = requests.slice(requests.findIndex((one) => /^write .*\/reply-/.test(one)));
  const kinds = ending.map((one) => one.replace(/ \w+\/[^/]+\//, ' ').replace(/[-/][0-9a-f-]{20,}/, ''));
  expect(kinds.filter((one) => one.startsWith('write'))).toEqual([
    'write reply',
    'write blocks',
    'write 1',
    'write end',
  ]);
  // A slow turn has a few more, because its sender checks whether it has begun.
  expect(kinds.filter((one) => /^read (?!start|message)/.test(one)).length).toBeLessThanOrEqual(10);
  expect(kinds.filter((one) => one === 'read 1')).toHaveLength(1);
  expect(events.mock.calls.filter(([options]) => !options?.follow)).toEqual([]);
  expect([chat.shown, chat.lastMessage?.metadata]).toEqual([
    ['order output-available', 'Shipped.'],
    { status: 'completed' },
  ]);
  expect((await temporal.workflow.getHandle(chat.lastMessage?.id ?? '').describe()).status.name).toBe(
    'COMPLETED',
  );
});

test.each<[string, ScriptedReply[]]>([
  ['texts and calls', [call('order', { text: 'One moment.' }), 'Shipped.']],
  ['reasoning and data', [call('add', { reasoning: 'Hm' }), call('add'), 'Added.']],
  ['an approval', [call('add'), call('pay'), call('order'), 'Paid.']],
  ['a retry', [call('add'), call('order'), { kind: 'error', status: 500, message: 'Later' }, 'Added.']],
])('the stored parts of an answer with %s are those of its stream', async (id, all) => {
  replies(...all);
  const chat = new BrowserChat(handler, { id });
  await chat.sendMessage({ text: 'Hello' });
  if (chat.approvalId !== '') await chat.respond(true);
  await until(() => chat.lastMessage?.metadata?.status === 'completed');
  const [answer] = await cadre.client.thread(id).messages({ limit: 1, ui: true });
  const streamed = answer && (await readShownParts(answer.turn, answer, cadre.client as never));
  expect(streamed?.length).toBeGreaterThan(3);
  expect(answer?.ui).toEqual({ parts: streamed, usage: expect.anything(), at: expect.anything() });
});

test.each<[string, ScriptedReply[]]>([
  ['one text', ['Shipped.']],
  ['a call', [call('order'), 'Shipped.']],
])('a part that follows an answer with %s is stored', async (id, all) => {
  replies(...all);
  const thread = cadre.client.thread(id, { agent: 'adviser' });
  await (await thread.send('Hello')).result();
  const [answer] = await thread.messages({ limit: 1, ui: true });
  expect(answer?.ui?.parts?.at(-1)).toEqual({ type: 'data-suggestions', data: ['Track it'] });
});

test('a page shows commentary and the final answer once, and only the latter is the text', async () => {
  replies({ kind: 'answer', commentary: 'One moment.', text: 'Shipped.' });
  const chat = new BrowserChat(handler, { id: 'commentary' });
  await chat.sendMessage({ text: 'Where is it?' });
  expect(chat.shown).toEqual(['One moment.', 'Shipped.']);
  const [answer] = await cadre.client.thread('commentary').messages({ limit: 1, ui: true });
  expect(answer?.text).toBe('Shipped.');
  expect(answer?.ui?.parts?.flatMap((part) => (part.type === 'text' ? [part.text] : []))).toEqual(chat.shown);
});

describe('a dropped call', () => {
  const CALL = '<tool_call>\n{"name": "order", "arguments": {}}\n</tool_call>';

  test.each<[string, ScriptedReply]>([
    ['as-text', { kind: 'answer', text: CALL, pace: 20 }],
    ['announced', { kind: 'answer', commentary: 'One moment.', pace: 20 }],
  ])('that goes back never reaches the page (%s)', async (id, slip) => {
    replies(slip, call('order'), 'Shipped.');
    const chat = new BrowserChat(handler, { id });
    await chat.sendMessage({ text: 'Where is it?' });
    expect(chat.shown).toEqual(['order output-available', 'Shipped.']);
    const reloaded = JSON.stringify(await cadre.client.thread(id).messages({ ui: true }));
    expect(reloaded).not.toMatch(/tool_call|One moment|was not used/);
  });

  test('that is used appears once', async () => {
    replies(CALL, CALL, CALL);
    const chat = new BrowserChat(handler, { id: 'stubborn' });
    await chat.sendMessage({ text: 'Where is it?' });
    expect(chat.shown).toEqual([CALL]);
  });

  test.each([
    ['a read', 'order'],
    ['a write', 'ship'],
  ])('that went back appears if the model then gives no answer after %s', async (_effect, name) => {
    replies(call(name), { kind: 'answer', commentary: 'It is shipped.' }, '', '', '');
    const chat = new BrowserChat(handler, { id: `shipper-${name}` });
    await chat.sendMessage({ text: 'Where is it?' });
    expect(chat.shown).toEqual([`${name} output-available`, 'It is shipped.']);
  });

  test('differs from a text that only begins like one', async () => {
    replies('{"name": "Ada"}');
    const chat = new BrowserChat(handler, { id: 'data' });
    await chat.sendMessage({ text: 'Who is it?' });
    expect(chat.shown).toEqual(['{"name": "Ada"}']);
  });
});

test.each<[string, ScriptedReply, string[]]>([
  ['a write', call('ship'), ['silent']],
  ['a write with a text', call('ship', { text: 'I ship it.' }), []],
  ['a read with a text', call('order', { text: 'Here you are.' }), []],
])('the warnings of a turn that ends without an answer after %s', async (name, first, kinds) => {
  replies(first, '');
  const turn = await cadre.client.thread(name, { agent: 'shipper' }).send('Ship it');
  await turn.result();
  const { warnings = [] } = await turn.describe();
  expect(warnings.map(({ kind }) => kind)).toEqual(kinds);
});

test('an end that is repeated after the removal of the reply changes nothing', async () => {
  replies(call('order'), 'Shipped.', 'Yes.');
  const thread = cadre.client.thread('repeated', { agent: 'support' });
  const turn = await thread.send('Hello');
  await turn.result();
  const before = await thread.messages({ ui: true });
  const { temporal, artifacts } = cadre.client;
  const { end } = new TurnRecords(artifacts, turn.id);
  await end.remove();
  await endTurn(turn.id, { temporal, artifacts, agents: new Map() } as never);
  expect([await thread.messages({ ui: true }), await end.read()]).toEqual([
    before,
    { output: { value: 'Shipped.' } },
  ]);
  await (await thread.send('Sure?')).result();
  expect(JSON.stringify(model.calls.at(-1))).toContain('n'.repeat(1300));
});

test('turns of 3 KB leave less than 25 KB each, and each sees the answer before it', async () => {
  const { artifacts } = cadre.client;
  const record = jest.spyOn(artifacts, 'record');
  const chat = new BrowserChat(handler, { id: 'bytes' });
  const turns = 11;
  for (let turn = 0; turn < turns; turn += 1) {
    replies(call('order'), `Answer ${turn} ${'a'.repeat(1500)}`);
    await chat.sendMessage({ text: 'q'.repeat(100) });
    expect(chat.error).toBeUndefined();
    if (turn > 0) expect(JSON.stringify(model.calls.at(-2))).toContain(`Answer ${turn - 1} `);
  }
  let bytes = 0;
  for (const name of new Set(record.mock.calls.map(([one]) => one)))
    bytes += (await artifacts.recall(name))?.length ?? 0;
  expect(bytes / turns).toBeLessThan(25_000);
});

test('the result of an expired turn is its text, also if an earlier release has repeated its end', async () => {
  const { artifacts } = cadre.client;
  replies('Shipped.');
  const thread = cadre.client.thread('expired', { agent: 'support' });
  const turn = await thread.send('Hello');
  await turn.result();
  jest.spyOn(TaskHandle.prototype, 'result').mockRejectedValue(new CadreError('TaskNotFound', 'Expired'));
  expect(await thread.handleOf(turn.id).result()).toBe('Shipped.');
  const { end } = new TurnRecords(artifacts, turn.id);
  const entry = await transcriptOf('expired').entry(1).read();
  expect(entry?.outcome).toEqual({ output: { value: null }, isLastText: true });
  await end.remove();
  if (entry) await end.write(entry.outcome);
  expect(await thread.handleOf(turn.id).result()).toBe('Shipped.');
});
