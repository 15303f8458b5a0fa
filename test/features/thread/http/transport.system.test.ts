// The transport of `cadre/chat` talks to the handler through a host that may cut responses.
import { createOpenAI } from '@ai-sdk/openai';
import { Runtime } from '@temporalio/worker';
import {
  lastAssistantMessageIsCompleteWithApprovalResponses as hasResponses,
  lastAssistantMessageIsCompleteWithToolCalls as hasOutputs,
} from 'ai';
import { build } from 'esbuild';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import { chatTransport } from '../../../../src/entries/chat';
import { chatHandler } from '../../../../src/entries/http';
import type { ScriptedAnswer, ScriptedReply } from '../../../../src/testing/scripted-model';
import { modelOfFile } from '../../../models/scripted';
import { until } from '../../../support/cli';
import { ModelGate } from '../../../support/model-gate';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { SOAK } from '../../../support/size';
import { BrowserChat } from './browser-chat';

const model = modelOfFile();
const LARGE = 'x'.repeat(100_000);
const common = { description: 'For tests', model: 'openai/gpt-6-luna', instructions: 'Help.' };
const tool = { description: 'For tests', input: z.object({ n: z.number() }) };
const support = modelAgent({
  ...common,
  name: 'support',
  tools: {
    pay: { ...tool, approval: true, run: () => 'paid' },
    file: { ...tool, run: () => 'filed' },
    locate: { ...tool, effect: 'read' },
    read: {
      ...tool,
      effect: 'read',
      run: (_input, { stream }) => (stream({ type: 'data-page', data: LARGE }), LARGE),
    },
  },
});

let cadre: ServerCadre;
let gate: ModelGate;
let id: string;
let chats = 0;
let warnings: jest.SpyInstance;
const handler = chatHandler({
  client: () => cadre.client,
  authorize: (_request, { chatId, body }) => ({
    thread: chatId,
    agent: (body?.['agent'] ?? 'support') as string,
    approver: 'ada',
  }),
});

beforeAll(async () => {
  gate = await ModelGate.start(process.env['OPENAI_BASE_URL'] ?? '');
  const whole = modelAgent({
    ...common,
    name: 'whole',
    model: createOpenAI({ baseURL: gate.url }).chat('gpt-6-luna'),
  });
  cadre = await startServerCadre([...defineTeam({ agents: [support, whole] }).agents]);
});
afterAll(async () => {
  gate.close();
  await cadre.close();
});
beforeEach(() => {
  process.env['OPENAI_BASE_URL'] = gate.url;
  id = `chat/${chats++}`;
  warnings = jest.spyOn(Runtime.instance().logger, 'warn').mockReset();
});

function replies(...all: ScriptedReply[]): void {
  model.becomes(() => all.shift() ?? { kind: 'error', status: 400, message: 'No reply is left' });
}
function calls(...names: string[]): ScriptedAnswer {
  return { kind: 'answer', toolCalls: names.map((name, n) => ({ name, input: { n } })) };
}
function logged(text: string): string[] {
  return warnings.mock.calls.map(([message]) => String(message)).filter((message) => message.includes(text));
}

/** Ends a response in the middle of the event after the first `events`. */
function cut(response: Response, events: number): Response {
  let left = events;
  const limit = new TransformStream<Uint8Array, Uint8Array>({
    transform(bytes, controller) {
      for (const event of Buffer.from(bytes)
        .toString()
        .split(/(?<=\n\n)/)) {
        controller.enqueue(Buffer.from(left === 0 ? event.slice(0, 12) : event));
        if (left-- === 0) return controller.terminate();
      }
    },
  });
  return new Response(response.body?.pipeThrough(limit), response);
}

function open({ events = Infinity, failures = [] as number[] } = {}) {
  const [sizes, errors, located]: [number[], Error[], string[]] = [[], [], []];
  const transport = chatTransport({
    api: 'http://app.test/api/chat',
    async fetch(url, init) {
      const status = sizes.push(((init.body ?? '') as string).length) > 1 ? failures.shift() : undefined;
      if (status === 0) throw new TypeError('Load failed');
      return status
        ? new Response('Refused', { status })
        : cut(await handler(new Request(url, init)), events);
    },
  });
  const chat: BrowserChat = new BrowserChat(handler, {
    id,
    transport,
    sendAutomaticallyWhen: (state) => hasResponses(state) || hasOutputs(state),
    onError: (error) => errors.push(error),
    onToolCall({ toolCall: { toolCallId } }) {
      located.push(toolCallId);
      void chat.addToolOutput({ tool: 'locate', toolCallId, output: 'Oslo' });
    },
  });
  transport.follow(chat);
  const ends = (status: string) =>
    until(() => chat.status === 'ready' && chat.lastMessage?.metadata?.status === status);
  return { chat, transport, sizes, errors, located, ends };
}

test.each(SOAK ? [3, 4, 5] : [3])(
  'an answer arrives whole if the host ends each response after %i events',
  async (events) => {
    replies(
      { ...calls('read', 'locate'), reasoning: 'Hm', text: 'One moment.' },
      calls('pay'),
      'All is done now.',
    );
    const { chat, sizes, errors, located, ends } = open({ events, failures: [0, 502] });
    await chat.sendMessage({ text: 'Go' });
    await chat.respond(true);
    await ends('completed');
    const [, stored] = await handler.messages({ thread: id });
    expect(chat.lastMessage?.parts).toMatchObject(stored?.parts ?? []);
    expect([errors, located.length, chat.shown.at(-1)]).toEqual([[], 1, 'All is done now.']);
    expect(sizes.length).toBeGreaterThan(6);
    expect(Math.max(...sizes)).toBeLessThan(3000);
    expect(logged('operator')).toEqual([]);
  },
);

test('a later message does not send the earlier ones again', async () => {
  replies('One.', 'Two.');
  const { chat, sizes } = open();
  await chat.sendMessage({ text: LARGE.slice(50_000) });
  await chat.sendMessage({ text: 'More' });
  expect(chat.shown).toEqual(['Two.']);
  expect(sizes[1]).toBeLessThan(300);
});

test('a message that is sent again after its failure gets a new answer', async () => {
  replies({ kind: 'error', status: 400, message: 'Invalid request' }, 'Now it works.');
  const { chat, ends } = open();
  await chat.sendMessage({ text: 'Go' });
  await chat.sendMessage(chat.messages[0]);
  await ends('completed');
  expect([chat.messages.length, chat.shown, chat.error]).toEqual([2, ['Now it works.'], undefined]);
});

test('a browser call gets its own id if an earlier answer has the same one', async () => {
  const call: ScriptedAnswer = {
    kind: 'answer',
    toolCalls: [{ id: 'call_0', name: 'locate', input: { n: 0 } }],
  };
  replies(call, 'One.', call, 'Two.', call, 'Three.');
  const { chat, located, errors, ends } = open();
  for (const text of ['A', 'B', 'C']) {
    await chat.sendMessage({ text });
    await ends('completed');
  }
  expect([new Set(located).size, located[0], errors]).toEqual([3, 'call_0', []]);
});

test('a refused reconnect is an error, and another chat cannot read the turn', async () => {
  replies('A secret.');
  const { chat } = open({ events: 1, failures: [403, 403] });
  await chat.sendMessage({ text: 'Go' });
  expect(chat.error?.message).toBe('Refused');
  const body = JSON.stringify({ id: 'other', trigger: 'reconnect', messages: [chat.lastMessage] });
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  expect(await (await handler(new Request('http://app.test/api/chat', init))).text()).toContain('outdated');
  // The turn would otherwise take a reply of the next test.
  await until(async () => (await cadre.client.thread(id).openTurns()).length === 0);
});

test('a followed chat replaces an outdated answer without an error', async () => {
  replies('Wrong start of it', 'Right.');
  const [{ chat, errors, ends }, paused] = [open(), gate.pauseAfter('Wrong start')];
  void chat.sendMessage({ text: 'Go' });
  await until(() => chat.shown.join().includes('Wrong start'));
  (await paused).cut();
  await ends('completed');
  expect([errors, chat.messages.length, chat.shown]).toEqual([[], 2, ['Right.']]);
});

test('an abort leaves the turn running, and `cancel` stops it also while no stream is open', async () => {
  replies({ ...calls('pay'), text: 'First half, second half.' });
  const [{ chat, transport, ends, errors }, paused] = [open(), gate.pauseAfter('First half')];
  void chat.sendMessage({ text: 'Go' });
  await until(() => chat.shown.join().includes('First half'));
  await chat.stop();
  (await paused).release();
  await chat.resumeStream();
  expect(chat.shown).toEqual(['First half, second half.', 'pay approval-requested']);
  await transport.cancel(id);
  await ends('cancelled');
  expect(errors).toEqual([]);
});

test('`cancel` right after a message stops its turn, and runs no browser tool', async () => {
  replies(calls('read'), calls('locate'));
  const { chat, transport, sizes, located, errors } = open();
  void chat.sendMessage({ text: 'Go' });
  await until(() => sizes.length > 0);
  await transport.cancel(id);
  await until(
    async () => chat.status === 'ready' && (await cadre.client.thread(id).openTurns()).length === 0,
  );
  expect([located, errors]).toEqual([[], []]);
});

test('a wait for an operator shows in the metadata, and the worker logs it once with its fix', async () => {
  replies(calls('read'), calls('file'), 'Filed.');
  const [first, second] = [open(), open()];
  void first.chat.sendMessage({ text: 'Go' });
  await until(() => first.chat.lastMessage?.metadata?.waitsForOperator === true);
  void second.chat.resumeStream();
  await until(() => second.chat.lastMessage?.metadata?.waitsForOperator === true);
  const turn = cadre.client.task(first.chat.lastMessage?.id ?? '');
  await turn.answer('answer', 'yes', { hash: (await turn.question('answer')).hash });
  await Promise.all([first.ends('completed'), second.ends('completed')]);
  expect(first.chat.lastMessage?.metadata).toEqual({
    status: 'completed',
    waitsFor: null,
    waitsForOperator: false,
  });
  expect(logged('waits for an operator')).toEqual([
    expect.stringMatching(/tool file.*`trusted: true`.*cadre inbox.*approvesAfterUntrusted/),
  ]);
});

test('the worker warns once of a model object that does not stream', async () => {
  replies('One.', 'Two.');
  const { chat } = open();
  for (const text of ['A', 'B']) await chat.sendMessage({ text }, { body: { agent: 'whole' } });
  expect([chat.shown, logged('`stream: true`').length]).toEqual([['Two.'], 1]);
});

test('the entry point bundles for a browser without any package', async () => {
  const { metafile } = await build({
    entryPoints: ['src/entries/chat.ts'],
    bundle: true,
    write: false,
    metafile: true,
  });
  expect(Object.keys(metafile.inputs).filter((path) => !path.includes('/transport/'))).toEqual([
    'src/entries/chat.ts',
  ]);
});
