// Each test has its own team, model and worker, so that their waits overlap.
import { createOpenAI } from '@ai-sdk/openai';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import { CadreClient } from '../../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../../src/assembly/cadre-worker';
import { chatTransport } from '../../../../src/entries/chat';
import { chatHandler } from '../../../../src/entries/http';
import { type Script, ScriptedModel, type ScriptedReply } from '../../../../src/testing/scripted-model';
import type { CadreWorkerOptions } from '../../../../src/workers/worker-options';
import { until } from '../../../support/cli';
import { ModelGate } from '../../../support/model-gate';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const SECRET = 'Account 4711 is over its limit';
const LIMITED: ScriptedReply = { kind: 'error', status: 429, message: SECRET, retryAfter: 4 };

let server: ServerCadre;
const cleanups: (() => unknown)[] = [];

beforeAll(async () => {
  server = await startServerCadre([]);
});
afterAll(async () => {
  await Promise.all(cleanups.map(async (cleanup) => cleanup()));
  await server.close();
});

async function makeApp(cadre: string, script: Script) {
  const model = await ScriptedModel.start(script);
  const gate = await ModelGate.start(model.url);
  cleanups.push(
    () => gate.close(),
    () => model.close(),
  );
  const common = {
    description: 'For tests',
    instructions: 'Help.',
    model: createOpenAI({ baseURL: gate.url, apiKey: 'key' })('gpt-6-luna'),
    stream: true,
    maxOutputTokens: 10_000,
  };
  const clerk = modelAgent({ ...common, name: 'clerk', input: z.object({}) });
  const desk = modelAgent({ ...common, name: 'desk', agents: [clerk], policy: { breaker: { key: 'desk' } } });
  const { agents } = defineTeam({ cadre, agents: [desk] });
  const { temporal, artifacts } = server.client;
  const client = new CadreClient(temporal, { cadre, artifacts });
  const handler = chatHandler({
    client: () => client,
    authorize: (_request, { chatId }) => ({ thread: `${cadre}/${chatId}`, agent: 'desk' }),
    onError: () => undefined,
  });

  /** Returns the function that stops the worker. */
  async function startWorker(options: Pick<CadreWorkerOptions, 'budget'> = {}): Promise<() => Promise<void>> {
    const { connection } = server;
    const worker = await CadreWorker.create({
      connection,
      cadre,
      agents,
      artifacts,
      shutdownGrace: 100,
      ...options,
    });
    const running = worker.run();
    async function stop(): Promise<void> {
      worker.shutdown();
      await running;
    }
    cleanups.push(stop);
    return stop;
  }

  function open(id = 'one') {
    let connection = new AbortController();
    const transport = chatTransport({
      api: 'http://app.test/api/chat',
      fetch(url, init) {
        connection = new AbortController();
        return handler(new Request(url, { ...init, signal: connection.signal }));
      },
    });
    const chat = new BrowserChat(handler, { id, transport });
    return Object.assign(chat, {
      cut: () => connection.abort(),
      follow: () => transport.follow(chat),
      cancel: () => transport.cancel(id),
      waitsFor: (reason: string | null) => until(() => chat.lastMessage?.metadata?.waitsFor === reason),
      async endsAfterWait(status: string): Promise<void> {
        await until(() => chat.lastMessage?.metadata?.status === status);
        expect(chat.lastMessage?.metadata).toEqual({ status, waitsFor: null });
      },
    });
  }

  return { client, model, gate, startWorker, open };
}

test.concurrent('two tabs show a rate limit until the text begins, also after a reconnect', async () => {
  const app = await makeApp('limited', () => LIMITED);
  await app.startWorker();
  const [first, second] = [app.open(), app.open()];
  void first.sendMessage({ text: 'Hello' });
  await first.waitsFor('provider');
  void second.resumeStream();
  await second.waitsFor('provider');
  expect(JSON.stringify([first.messages, second.messages])).not.toContain(SECRET);
  first.cut();
  const paused = app.gate.pauseAfter('First');
  app.model.becomes(() => 'First half, second half.');
  const { release } = await paused;
  await Promise.all([first.waitsFor(null), second.waitsFor(null)]);
  release();
  await Promise.all([first.endsAfterWait('completed'), second.endsAfterWait('completed')]);
});

test.concurrent("the page shows the retries of a delegate's model", async () => {
  const app = await makeApp('delegate', ({ tools }) =>
    tools.some(({ name }) => name === 'clerk')
      ? { kind: 'answer', toolCalls: [{ name: 'clerk', input: {} }] }
      : { kind: 'error', status: 500, message: SECRET },
  );
  await app.startWorker();
  const page = app.open();
  void page.sendMessage({ text: 'Hello' });
  await page.waitsFor('provider');
  expect(JSON.stringify(page.messages)).not.toContain(SECRET);
  app.model.becomes(() => 'Done.');
  await page.endsAfterWait('completed');
});

test.concurrent('the page shows an open breaker, and after Stop the lack of a worker', async () => {
  const app = await makeApp('broken', () => 'Done.');
  const stopWorker = await app.startWorker();
  await app.client.breakers.operate('desk', 'isolate');
  const page = app.open();
  const showsBreaker = (): boolean => page.lastMessage?.metadata?.waitsFor === 'breaker';
  // The worker answers messages until it has noticed the change.
  while (!showsBreaker()) {
    let isAnswered = false;
    void page.sendMessage({ text: 'Hello' }).then(() => (isAnswered = true));
    await until(() => isAnswered || showsBreaker());
  }
  await stopWorker();
  const cancelled = page.cancel();
  await page.waitsFor('worker');
  await app.startWorker();
  await cancelled;
  await page.endsAfterWait('cancelled');
  const answered = page.messages.filter(({ metadata }) => metadata?.status === 'completed');
  expect(app.model.calls).toHaveLength(answered.length);
});

test.concurrent('a chat shows that a slow answer has reserved the budget, and that answer shows no wait', async () => {
  const app = await makeApp('thrifty', () => 'First half, second half.');
  await app.startWorker({ budget: { tokens: 15_000 } });
  const [slow, held] = [app.open('slow'), app.open('held')];
  const paused = app.gate.pauseAfter('First');
  void slow.sendMessage({ text: 'Hello' });
  const { release } = await paused;
  void held.sendMessage({ text: 'Hello' });
  await held.waitsFor('budget');
  // The call still waits within its attempt, so the history does not show the wait.
  expect((await app.client.task(held.lastMessage?.id ?? '').describe()).refusedUntil).toEqual({});
  expect(slow.lastMessage?.metadata?.waitsFor ?? null).toBeNull();
  release();
  await held.endsAfterWait('completed');
});

test.concurrent('messages with and without a file show that no worker runs, also after a reload', async () => {
  const app = await makeApp('absent', () => 'Done.');
  const [plain, reloaded, withFile] = [app.open(), app.open(), app.open('file')];
  void plain.sendMessage({ text: 'Hello' });
  void withFile.sendMessage({
    text: 'Read it',
    files: [{ type: 'file', filename: 'a.txt', mediaType: 'text/plain', url: 'data:text/plain;base64,SGk=' }],
  });
  await plain.waitsFor('worker');
  void reloaded.resumeStream();
  await Promise.all([reloaded.waitsFor('worker'), withFile.waitsFor('worker')]);
  await app.startWorker();
  for (const page of [plain, reloaded, withFile]) {
    await page.endsAfterWait('completed');
    expect(page.shown).toEqual(['Done.']);
  }
  expect(withFile.messages).toHaveLength(2);
});

test.concurrent('a page that sends a message after Stop shows that no worker runs', async () => {
  const app = await makeApp('stopped', () => 'First half, second half.');
  const stopWorker = await app.startWorker();
  const page = app.open();
  cleanups.push(page.follow());
  const paused = app.gate.pauseAfter('First');
  void page.sendMessage({ text: 'Hello' });
  await paused;
  await stopWorker();
  await page.stop();
  await page.cancel();
  void page.sendMessage({ text: 'Hello?' });
  await until(() => page.messages.some(({ metadata }) => metadata?.waitsFor === 'worker'));
  app.model.becomes(() => 'Done.');
  await app.startWorker();
  await until(() => page.lastMessage?.metadata?.status === 'completed');
  expect(page.shown).toEqual(['Done.']);
});
