// Drives the app in `existing-chat/` in Chromium, before and after the diffs of the guide. `next dev` runs it in React's strict mode.
import { randomUUID } from 'node:crypto';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { pickPort } from '../../src/workers/local-server';
import { type Script, ScriptedModel } from '../../src/testing/scripted-model';
import { png } from '../models/file-names/samples';
import { browserTest, useBrowser } from '../support/browser';
import { Cli, type CliProcess, ROOT, until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject, packRepository } from '../support/installed-project';
import { ModelGate, type Pause } from '../support/model-gate';
import { codeBlocks } from './code-blocks';
import { AppDatabase } from './app-database';

const PATIENCE = 120_000;
jest.setTimeout(5 * PATIENCE);

const PHOTO = Buffer.from(png());
const QUESTION = 'It arrived broken.';
const BEFORE_TEXT = [QUESTION, 'Order: A-17', 'Item: lamp', 'City: Oslo'];
const MIDDLE = 'We will collect it';
const END = 'at your door on Monday, and bring a new one.';
const answer = (opening: string): string => `${opening} ${MIDDLE} ${END}`;
const LETTER_START = 'Dear shop, my lamp';
const LETTER = `${LETTER_START} arrived in three pieces, and I would like a new one.`;
const HOURLY_LIMIT = 20;

const openPage = useBrowser();
let project: InstalledProject;
let db: AppDatabase;
let model: ScriptedModel;
let gate: ModelGate;
let server: DevServer;
let cli: Cli;
let url: string;

/** Calls each tool once per chat, and then answers. A call without tools comes from `draftLetter`. */
function script(opening: string): Script {
  return ({ messages, tools }) => {
    if (tools.length === 0) return LETTER;
    const name = ['findOrder', 'locate', 'draftLetter'][
      messages.filter(({ role }) => role === 'tool').length
    ];
    return name === undefined ? answer(opening) : { kind: 'answer', toolCalls: [{ name, input: {} }] };
  };
}

const install = (name: string): Promise<string> =>
  project.install('npm', 'install', '--ignore-scripts', '--no-audit', '--no-fund', name);
const program = (name: string): string => join(project.folder.path, 'node_modules', '.bin', name);

beforeAll(async () => {
  project = new InstalledProject();
  const { folder } = project;
  cpSync(join(__dirname, 'existing-chat'), folder.path, { recursive: true });
  for (const file of ['package.json', 'package-lock.json'])
    cpSync(join(ROOT, 'examples', 'chat', file), join(folder.path, file));
  await install('@ai-sdk/openai@4.0.133');

  model = await ScriptedModel.start(script('Sorry.'), { strict: true });
  gate = await ModelGate.start(model.url);
  server = await startDevServer();
  folder.write('.env.local', `OPENAI_BASE_URL=${gate.url}\nOPENAI_API_KEY=scripted-key\nDATABASE_PATH=db\n`);
  db = new AppDatabase(join(folder.path, 'db'));
  cli = new Cli(folder, {
    TEMPORAL_ADDRESS: server.address,
    NEXT_TELEMETRY_DISABLED: '1',
    NODE_OPTIONS: `--require ${JSON.stringify(join(ROOT, 'test', 'support', 'local-fetch.js'))}`,
  });
});

beforeEach(() => {
  model.becomes(script('Sorry.'));
  db.clear();
  db.write('orders', 'ada', { id: 'A-17', item: 'lamp' });
});

afterAll(async () => {
  await cli?.stop();
  await server?.stop();
  gate?.close();
  await model?.close();
  project?.remove();
});

async function start(name: string, args: string[], ready: RegExp): Promise<CliProcess> {
  const started = cli.spawn(program(name), args);
  await until(() => started.child.exitCode !== null || ready.test(started.stdout + started.stderr), PATIENCE);
  await started.says(ready);
  return started;
}

/** Runs `next dev` during a `describe` block. */
function useWebServer(): void {
  let web: CliProcess | undefined;
  beforeAll(async () => {
    const port = await pickPort(Array.from({ length: 100 }, (_, index) => 21_100 + index));
    url = `http://127.0.0.1:${port}`;
    web = await start('next', ['dev', '--hostname', '127.0.0.1', '--port', String(port)], /Ready in/);
    // Compiles the page and the routes.
    for (const path of ['/chat/first', '/api/chat', '/api/chat/first/stream'])
      await (await fetch(url + path)).text();
  });
  afterAll(async () => {
    // Next.js must stop its own children.
    web?.kill('SIGTERM');
    await web?.ended;
  });
}

async function send(page: Page, text: string): Promise<void> {
  await page.getByLabel('Message').fill(text);
  await page.getByRole('button', { name: 'Send' }).click();
}

/** `expected` matches the errors that the test causes. */
async function openChat(chatId: string, expected?: RegExp): Promise<Page> {
  const page = await openPage(`${url}/chat/${chatId}`, expected && { expected });
  await page.locator('[data-hydrated]').waitFor();
  return page;
}

async function sendPhoto(page: Page): Promise<void> {
  await page.getByLabel('Photo').setInputFiles({ name: 'lamp.png', mimeType: 'image/png', buffer: PHOTO });
  await send(page, QUESTION);
}

/** Sends a photo in a new chat, and waits until the page shows half of the answer. */
async function ask(chatId: string, expected?: RegExp): Promise<{ page: Page; pause: Pause }> {
  const page = await openChat(chatId, expected);
  const paused = gate.pauseAfter(MIDDLE);
  await sendPhoto(page);
  await page.getByText(MIDDLE).waitFor();
  return { page, pause: await paused };
}

/** Sends a request as `user`, without the page. */
async function request(user: string, method: string, path: string, body?: object): Promise<[number, string]> {
  const headers = { cookie: `user=${user}`, 'content-type': 'application/json' };
  const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) ?? null });
  return [response.status, await response.text()];
}

function post(
  user: string,
  chatId: string,
  text: string,
  id: string = randomUUID(),
): Promise<[number, string]> {
  const message = { id, role: 'user', parts: [{ type: 'text', text }] };
  return request(user, 'POST', '/api/chat', { id: chatId, messages: [message] });
}

async function reload(page: Page): Promise<void> {
  await page.reload();
  await page.locator('[data-hydrated]').waitFor();
}

const readLines = (page: Page): Promise<string[]> => page.locator('main p').allTextContents();

async function expectSoon<Value>(read: () => Value | Promise<Value>, expected: Value): Promise<void> {
  let last = await read();
  // Arrays from `node:fs` have another prototype than those in Jest's sandbox, so this compares JSON.
  const isEqual = async () => JSON.stringify((last = await read())) === JSON.stringify(expected);
  await until(isEqual).catch(() => undefined);
  expect(last).toEqual(expected);
}

/** Expects an idle chat with the photo, the tools, the data part, and then `texts`. */
function expectChat(page: Page, ...texts: string[]): Promise<void> {
  const read = async () => ({
    status: await page.locator('main').getAttribute('data-status'),
    lines: await readLines(page),
    imageWidths: await page.evaluate('[...document.images].map((image) => image.naturalWidth).join()'),
  });
  return expectSoon(read, { status: 'ready', lines: [...BEFORE_TEXT, ...texts], imageWidths: '1' });
}

/** Expects one row per message of the page, with the same id, and with `texts`. The table accepts only UUIDs. */
async function expectRows(page: Page, chatId: string, ...texts: string[]): Promise<void> {
  const ids = await page.evaluate<string[]>('[...document.querySelectorAll("article")].map(({ id }) => id)');
  await expectSoon(
    () => db.readMessages(chatId),
    texts.map((text, index) => ({ id: ids[index] ?? '', text })),
  );
}

/** Defines the tests that the app passes with and without Cadre. */
function testFeatures(): void {
  browserTest(
    'the app type-checks, streams, and keeps its tool calls, data part, attachment, rows and title',
    async () => {
      const { page, pause } = await ask('features');
      pause.release();
      await expectChat(page, answer('Sorry.'));
      await expectRows(page, 'features', QUESTION, answer('Sorry.'));
      await reload(page);
      await expectChat(page, answer('Sorry.'));
      await expectRows(page, 'features', QUESTION, answer('Sorry.'));
      expect(db.read('chats', 'features')).toMatchObject({ user: 'ada', title: QUESTION });
      const row = db.read('messages', db.readMessages('features')[0]?.id ?? '');
      expect(JSON.stringify(row)).toContain(PHOTO.toString('base64'));

      const messages = model.calls.at(-1)?.request.messages ?? [];
      expect(Buffer.from(messages[0]?.files?.[0]?.data ?? [])).toEqual(PHOTO);
      expect(messages.filter(({ role }) => role === 'tool').map(({ text }) => text)).toEqual([
        expect.stringContaining('{"id":"A-17","item":"lamp"}'),
        expect.stringContaining('{"city":"Oslo"}'),
        expect.stringContaining('Saved.'),
      ]);
      expect(await project.run(program('tsc'))).toBe('');
    },
  );

  browserTest("a tool streams a model's text to the page, and not into the answer", async () => {
    const page = await openChat('letter');
    const paused = gate.pauseAfter(LETTER_START);
    await sendPhoto(page);
    await page.locator('aside').getByText(LETTER_START).waitFor();
    expect(await readLines(page)).toEqual(BEFORE_TEXT);
    (await paused).release();
    await expectChat(page, answer('Sorry.'));
    expect(await page.locator('aside').textContent()).toBe(LETTER);
    expect(db.read('letters', 'ada')).toEqual({ text: LETTER });
  });

  browserTest('each message uses the picked model, and an edit replaces the later rows', async () => {
    model.becomes((call) => `I am ${call.model}.`);
    const page = await openChat('picker');
    await send(page, 'Who are you?');
    await page.locator('[data-status=ready]').getByText('I am gpt-6-luna.').waitFor();
    await page.getByLabel('Model').selectOption('gpt-6-sol');
    await send(page, 'And now?');
    await page.locator('[data-status=ready]').getByText('I am gpt-6-sol.').waitFor();
    await expectRows(page, 'picker', 'Who are you?', 'I am gpt-6-luna.', 'And now?', 'I am gpt-6-sol.');

    page.once('dialog', (dialog) => void dialog.accept('Your name?'));
    await page.getByRole('button', { name: 'Edit' }).first().click();
    await expectSoon(() => readLines(page), ['Your name?', 'I am gpt-6-sol.']);
    await expectRows(page, 'picker', 'Your name?', 'I am gpt-6-sol.');
  });

  browserTest('the limits count a running turn, explain their refusal, and do not block Stop', async () => {
    expect(await post('ada', 'long', 'a'.repeat(2001))).toEqual([400, 'Your message is too long.']);
    // A repeated id would add no row.
    const [taken] = db.addChat('taken', 'bob', 1);
    expect((await post('bob', 'again', 'Hello', taken))[0]).toBe(500);
    db.addChat('earlier', 'ada', HOURLY_LIMIT - 1);
    const { page } = await ask('last', /status of 429/);
    const calls = model.calls.length;
    const refusal = 'You have reached your hourly limit.';
    expect(await post('ada', 'other', 'Hello')).toEqual([429, refusal]);

    await page.getByRole('button', { name: 'Stop' }).click();
    await page.locator('[data-status=ready]').waitFor();
    await send(page, 'Hello');
    await page.getByText(`Error: ${refusal}`).waitFor();
    expect(model.calls).toHaveLength(calls);
  });

  browserTest('a visitor reads a chat only if it is shared, and cannot change it', async () => {
    const { page, pause } = await ask('shared');
    pause.release();
    await expectChat(page, answer('Sorry.'));
    await expectRows(page, 'shared', QUESTION, answer('Sorry.'));
    expect((await request('bob', 'GET', '/chat/shared'))[0]).toBe(404);

    db.share('shared');
    await page.context().addCookies([{ name: 'user', value: 'bob', url }]);
    try {
      await reload(page);
      await expectChat(page, answer('Sorry.'));
      expect(await page.getByLabel('Message').isVisible()).toBe(false);
    } finally {
      await page.context().clearCookies();
    }
    expect((await post('bob', 'shared', 'Hello'))[0]).toBe(403);
    expect((await request('bob', 'DELETE', '/api/chat?id=shared'))[0]).toBe(403);
    await expectRows(page, 'shared', QUESTION, answer('Sorry.'));
  });

  browserTest("the app's DELETE removes a chat, also one without messages", async () => {
    model.becomes(() => 'All right.');
    const page = await openChat('deleted');
    await send(page, 'Forget me.');
    await page.getByText('All right.').waitFor();
    await expectRows(page, 'deleted', 'Forget me.', 'All right.');
    db.addChat('empty', 'ada', 0);
    for (const id of ['deleted', 'empty'])
      expect(await request('ada', 'DELETE', `/api/chat?id=${id}`)).toEqual([204, '']);
    await expectSoon(() => reload(page).then(() => readLines(page)), []);
    expect(db.readMessages('deleted')).toEqual([]);
  });
}

describe('before the move', () => {
  useWebServer();
  testFeatures();
});

describe('after the move', () => {
  const startWorker = (): Promise<CliProcess> => start('cadre', ['worker'], /worker ready/);
  let worker: CliProcess;

  beforeAll(async () => {
    await install((await packRepository(project)).tarball);
    const diffs = codeBlocks('docs/guides/move-a-chat.md').filter(({ language }) => language === 'diff');
    await project.run(
      'git',
      'apply',
      project.folder.write('move.diff', diffs.map(({ code }) => code).join('')),
    );
    worker = await startWorker();
  });
  useWebServer();
  testFeatures();

  browserTest('an answer survives a reload and SIGKILL of the worker', async () => {
    const earlier = model.calls.length;
    const { page } = await ask('crash');
    await reload(page);
    await page.getByText(MIDDLE).waitFor();
    model.becomes(script('What a pity.'));
    worker.kill('SIGKILL');
    worker = await startWorker();
    await page.getByText(END).waitFor({ timeout: PATIENCE });
    await expectChat(page, answer('What a pity.'));
    await expectRows(page, 'crash', QUESTION, answer('What a pity.'));
    // Only the interrupted call is repeated. The fourth call writes the letter.
    expect(model.calls.slice(earlier).map((call) => call.request.turn)).toEqual([1, 2, 3, 1, 4, 4]);
  });

  browserTest('an answer continues while the user visits another chat', async () => {
    const { page, pause } = await ask('returns');
    await page.getByRole('link', { name: 'Billing' }).click();
    await page.locator('#billing').waitFor();
    expect(await readLines(page)).toEqual([]);
    await page.getByRole('link', { name: 'Returns' }).click();
    await page.getByText(MIDDLE).waitFor();
    pause.release();
    await expectChat(page, answer('Sorry.'));
  });

  browserTest('Stop ends the turn, and the chat accepts another message', async () => {
    const { page } = await ask('stop');
    await page.getByRole('button', { name: 'Stop' }).click();
    await page.locator('[data-status=ready]').waitFor();
    const half = await page.getByText(MIDDLE).textContent();
    model.becomes(() => 'All right.');
    await send(page, 'I will keep it.');
    await expectChat(page, half ?? '', 'I will keep it.', 'All right.');
    await expectRows(page, 'stop', QUESTION, half ?? '', 'I will keep it.', 'All right.');
  });

  browserTest('a visitor follows a running answer, and cannot stop it', async () => {
    const { page, pause } = await ask('live');
    expect((await request('bob', 'GET', '/api/chat/live/stream'))[0]).toBe(403);
    db.share('live');
    await page.context().addCookies([{ name: 'user', value: 'bob', url }]);
    try {
      await reload(page);
      await page.getByText(MIDDLE).waitFor();
      expect((await request('bob', 'DELETE', '/api/chat/live/stream'))[0]).toBe(403);
      pause.release();
      await expectChat(page, answer('Sorry.'));
    } finally {
      await page.context().clearCookies();
    }
  });

  browserTest("the app's DELETE ends a running answer, and leaves no row", async () => {
    const { page } = await ask('running');
    await page.goto('about:blank');
    expect(await request('ada', 'DELETE', '/api/chat?id=running')).toEqual([204, '']);
    const reopened = await openChat('running');
    await expectSoon(() => reload(reopened).then(() => readLines(reopened)), []);
    expect(db.readMessages('running')).toEqual([]);
  });
});
