// Tools without a function, with a real server, a worker and a scripted model.
import { ToolLoopAgent, tool } from 'ai';
import { z } from 'zod';
import { modelAgent } from '../../../../src';
import type { TaskHandle } from '../../../../src/assembly/task-handle';
import type { QuestionPart } from '../../../../src/core/streams/part';
import { type BrowserCall, readBrowserError } from '../../../../src/core/thread/browser-calls';
import { answerBrowserCalls, settleBrowserCalls } from '../../../../src/features/thread/http/browser-calls';
import { chatHandler } from '../../../../src/entries/http';
import { idFolder } from '../../../../src/storage/owner-folder';
import type { ScriptedReply } from '../../../../src/testing/scripted-model';
import { modelOfFile } from '../../../models/scripted';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const model = modelOfFile();
const effects: string[] = [];
const common = { description: 'For tests', model: 'openai/gpt-6-luna', instructions: 'Help.' };
const base = { description: 'For tests', input: z.object({ n: z.number() }) };
const locate = { ...base, effect: 'read' as const, output: z.object({ city: z.string() }) };
const shout = tool({
  inputSchema: base.input,
  outputSchema: z.string(),
  toModelOutput: ({ output }) => ({ type: 'text', value: output.toUpperCase() }),
});
const clerk = modelAgent({ ...common, name: 'clerk', input: base.input, tools: { locate } });
const support = modelAgent({
  ...common,
  name: 'support',
  agents: [clerk],
  tools: {
    locate,
    shout: { ...shout, effect: 'read' },
    erase: { ...base, approval: ({ n }) => n >= 0 },
    look: { ...base, run: () => effects.push('look') },
    book: { ...base, run: () => effects.push('book'), compensate: () => undefined },
    pay: { ...base, approval: true, run: () => effects.push('pay') },
  },
});
const wrapped = modelAgent({
  name: 'wrapped',
  description: 'For tests',
  agent: new ToolLoopAgent({ model: common.model, tools: { shout } }),
  rights: { shout: { effect: 'read' } },
});

let cadre: ServerCadre;
let chats = 0;
beforeAll(async () => {
  cadre = await startServerCadre([support, wrapped]);
});
afterAll(() => cadre.close());
afterEach(() => jest.restoreAllMocks());

/** `answers`: the tools that the model calls in each answer. */
async function start(answers: string[][], agent = 'support') {
  effects.length = 0;
  const replies = answers.map(
    (names): ScriptedReply => ({
      kind: 'answer',
      toolCalls: names.map((name, n) => ({ name, input: { n } })),
    }),
  );
  model.becomes(() => replies.shift() ?? 'Done.');
  const id = `browser-${chats++}`;
  const turn = await cadre.client.thread(id, { agent }).send('Hello');
  let from: string | undefined;
  const next = async (): Promise<{ asked: QuestionPart; calls: BrowserCall[] }> => {
    for await (const part of turn.parts({ from })) {
      from = part.cursor;
      if (part.type === 'question') return { asked: part, calls: await settleBrowserCalls(turn, part) };
    }
    throw new Error(`The turn has ended with ${await turn.result()}`);
  };
  return { id, turn, next, ...(await next()) };
}
function reply(turn: TaskHandle<unknown>, calls: readonly BrowserCall[], fields: object = {}): Promise<void> {
  const ended = { state: 'output-available', output: { city: 'Oslo' }, ...fields };
  return answerBrowserCalls(
    turn,
    calls.map((call) => ({ ...call, type: `tool-${call.tool}`, ...ended })),
    undefined,
  );
}
async function readLastPrompt(turn: TaskHandle<unknown>): Promise<string> {
  await turn.result();
  return JSON.stringify(model.calls.at(-1)?.request.body);
}

test('neighbouring browser reads open together, and all other calls keep their order', async () => {
  const { turn, calls, next } = await start([['look', 'book', 'locate', 'locate', 'erase', 'locate', 'pay']]);
  expect(calls.map(({ input }) => input)).toEqual([{ n: 2 }, { n: 3 }]);
  expect(effects).toEqual(['look', 'book']);
  await reply(turn, calls);
  const order: string[] = [];
  while (order.length < 4) {
    const { asked, calls: open } = await next();
    order.push(open.map(({ tool: name }) => name).join() || asked.question);
    if (open.length === 0) await turn.answer(asked.step, 'yes', asked);
    else await reply(turn, open);
  }
  expect(order).toEqual([
    'May the tool erase run with this input?',
    'erase',
    'locate',
    'May the tool pay run with this input?',
  ]);
  expect(await readLastPrompt(turn)).toMatch(/<untrusted[^>]*tool locate[^<]*Oslo/);
  expect(effects).toEqual(['look', 'book', 'pay']);
});

test('an answered call never opens again, and a reload completes an interrupted request', async () => {
  const { turn, calls, asked } = await start([['locate', 'locate']]);
  await reply(turn, calls, { providerExecuted: true });
  await reply(turn, calls.slice(0, 1), { output: { city: 'x'.repeat(50_000) } });
  expect(await settleBrowserCalls(turn, asked)).toEqual(calls.slice(1));
  await reply(turn, calls.slice(0, 1));
  jest.spyOn(turn, 'answer').mockRejectedValueOnce(new Error('died'));
  await expect(reply(turn, calls)).rejects.toThrow('died');
  expect(await settleBrowserCalls(turn, asked)).toEqual([]);
  expect(await readLastPrompt(turn)).toMatch(/x{50000}.*Oslo/);
  await reply(turn, calls);
});

test('the model reads an error for an invalid output, a large one and a failure in the browser', async () => {
  const { turn, calls } = await start([['locate', 'locate', 'locate']]);
  await reply(turn, calls.slice(0, 1), { output: { city: 1 } });
  await reply(turn, calls.slice(1, 2), { output: { city: 'x'.repeat(2 ** 20) } });
  await reply(turn, calls.slice(2), { state: 'output-error', errorText: 'No GPS' });
  expect(await readLastPrompt(turn)).toMatch(/is invalid.*city.*at most 1048576 bytes.*No GPS/);
  const texts = [];
  for await (const part of turn.parts())
    if (part.type === 'toolResult') texts.push(readBrowserError(part.error ?? ''));
  expect(texts.filter(Boolean)).toEqual(['No GPS']);
});

test.each(['support', 'wrapped'])('a person answers the SDK tools of %s with JSON', async (agent) => {
  const { turn, asked } = await start([['shout', 'shout']], agent);
  const call = { tool: 'shout', outputSchema: { type: 'string' } };
  expect(await turn.question(asked.step)).toMatchObject({ about: { calls: [call, call] } });
  await turn.answer(asked.step, '["oslo", 1]', asked);
  expect(await readLastPrompt(turn)).toMatch(/OSLO.*is invalid/);
});

test('the browser calls of a delegate come before the later ones of its caller', async () => {
  const { turn, calls, next } = await start([['clerk', 'locate'], ['locate']]);
  await reply(turn, calls);
  await reply(turn, (await next()).calls, { output: { city: 'Rome' } });
  await turn.result();
  expect(JSON.stringify(model.calls.at(-2)?.request.body)).toContain('Oslo');
});

test('a typed message refuses open and later calls without an approver', async () => {
  const { id, turn } = await start([['locate'], ['look', 'locate']]);
  const handler = chatHandler({
    client: () => cadre.client,
    authorize: () => ({ thread: id, agent: 'support' }),
  });
  const chat = new BrowserChat(handler, { id });
  await chat.sendMessage({ text: 'Never mind' });
  expect(chat.shown).toEqual(['Done.']);
  expect((await readLastPrompt(turn)).match(/has sent a new message/g)).toHaveLength(2);
});

test('an output that is written after the end of its turn does not stay', async () => {
  const { turn, calls } = await start([['locate']]);
  jest.spyOn(turn.store, 'record').mockImplementationOnce(async (name, content) => {
    await turn.cancel();
    await turn.result().catch(() => undefined);
    return turn.store.record(name, content);
  });
  await reply(turn, calls);
  const names = [];
  for await (const { name } of turn.store.listRecords?.(idFolder(turn.id)) ?? []) names.push(name);
  expect(names).not.toEqual([]);
  expect(names.join()).not.toContain('/browser/');
});

test('a browser tool cannot have `compensate`', () => {
  for (const one of [locate, shout]) {
    const tools = { one: { ...one, compensate: () => undefined } };
    expect(() => modelAgent({ ...common, name: 'undoing', tools })).toThrow(
      /tools\.one\.compensate.*browser/,
    );
  }
});
