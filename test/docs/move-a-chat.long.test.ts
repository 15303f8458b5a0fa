// Drives the app in `existing-chat/` in Chromium, before and after the diffs of the guide. `next dev` runs it in React's strict mode.
import { cpSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Page } from 'playwright-core';
import { pickPort } from '../../src/features/dev-server/worker';
import { type Script, ScriptedModel } from '../../src/testing/scripted-model';
import { png } from '../files/samples';
import { browserTest, useBrowser } from '../support/browser';
import { Cli, type CliProcess, ROOT, until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject, packRepository } from '../support/installed-project';
import { ModelGate, type Pause } from '../support/model-gate';
import { findNode24 } from '../support/node-24';
import { codeBlocks } from './code-blocks';

const PATIENCE = 120_000;
jest.setTimeout(5 * PATIENCE);

const PHOTO = Buffer.from(png());
const QUESTION = 'It arrived broken.';
const BEFORE_TEXT = [QUESTION, 'Order: A-17', 'Item: lamp', 'City: Oslo'];
const MIDDLE = 'We will collect it';
const END = 'at your door on Monday, and bring a new one.';
const answer = (opening: string): string => `${opening} ${MIDDLE} ${END}`;

const openPage = useBrowser();
let project: InstalledProject;
let model: ScriptedModel;
let gate: ModelGate;
let server: DevServer;
let cli: Cli;
let url: string;

/** Calls each tool once per chat, and then answers. */
function script(opening: string): Script {
  return ({ messages }) => {
    const name = ['findOrder', 'locate'][messages.filter(({ role }) => role === 'tool').length];
    return name === undefined ? answer(opening) : { kind: 'answer', toolCalls: [{ name, input: {} }] };
  };
}

const install = (name: string): Promise<string> =>
  project.install('npm', 'install', '--ignore-scripts', '--no-audit', '--no-fund', name);
const program = (name: string): string => join(project.folder.path, 'node_modules', '.bin', name);

beforeAll(async () => {
  // AI SDK 7 does not support Node 20.
  const PATH = `${dirname(findNode24())}${delimiter}${process.env['PATH']}`;
  project = new InstalledProject({}, { PATH });
  const { folder } = project;
  cpSync(join(__dirname, 'existing-chat'), folder.path, { recursive: true });
  for (const file of ['package.json', 'package-lock.json'])
    cpSync(join(ROOT, 'examples', 'chat', file), join(folder.path, file));
  await install('@ai-sdk/openai@4.0.133');

  model = await ScriptedModel.start(script('Sorry.'), { strict: true });
  gate = await ModelGate.start(model.url);
  server = await startDevServer();
  folder.write('.env.local', `OPENAI_BASE_URL=${gate.url}\nOPENAI_API_KEY=scripted-key\nDATABASE_PATH=db\n`);
  folder.write('db/orders.json', JSON.stringify({ ada: { id: 'A-17', item: 'lamp' } }));
  cli = new Cli(folder, {
    PATH,
    TEMPORAL_ADDRESS: server.address,
    NEXT_TELEMETRY_DISABLED: '1',
    NODE_OPTIONS: `--require ${JSON.stringify(join(ROOT, 'test', 'support', 'local-fetch.js'))}`,
  });
});

beforeEach(() => model.becomes(script('Sorry.')));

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
    // Compiles the page and the route.
    for (const path of ['/chat/first', '/api/chat']) await (await fetch(url + path)).text();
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

/** Sends a photo in a new chat, and waits until the page shows half of the answer. */
async function ask(chatId: string): Promise<{ page: Page; pause: Pause }> {
  const page = await openPage(`${url}/chat/${chatId}`);
  await page.locator('[data-hydrated]').waitFor();
  const paused = gate.pauseAfter(MIDDLE);
  await page.getByLabel('Photo').setInputFiles({ name: 'lamp.png', mimeType: 'image/png', buffer: PHOTO });
  await send(page, QUESTION);
  await page.getByText(MIDDLE).waitFor();
  return { page, pause: await paused };
}

async function reload(page: Page): Promise<void> {
  await page.reload();
  await page.locator('[data-hydrated]').waitFor();
}

const readLines = (page: Page): Promise<string[]> => page.locator('main p').allTextContents();

/** Expects an idle chat with the photo, both tools, the data part, and then `texts`. */
async function expectChat(page: Page, ...texts: string[]): Promise<void> {
  const expected = { status: 'ready', lines: [...BEFORE_TEXT, ...texts], imageWidths: '1' };
  const read = async () => ({
    status: await page.locator('main').getAttribute('data-status'),
    lines: await readLines(page),
    imageWidths: await page.evaluate('[...document.images].map((image) => image.naturalWidth).join()'),
  });
  let shown = await read();
  await until(async () => isDeepStrictEqual((shown = await read()), expected)).catch(() => undefined);
  expect(shown).toEqual(expected);
}

/** Defines the test that the app passes with and without Cadre. */
function testFeatures(): void {
  browserTest(
    'the app type-checks, streams, and keeps its tool calls, data part and attachment',
    async () => {
      const { page, pause } = await ask('features');
      pause.release();
      await expectChat(page, answer('Sorry.'));
      await reload(page);
      await expectChat(page, answer('Sorry.'));

      const messages = model.calls.at(-1)?.request.messages ?? [];
      expect(Buffer.from(messages[0]?.files?.[0]?.data ?? [])).toEqual(PHOTO);
      expect(messages.filter(({ role }) => role === 'tool').map(({ text }) => text)).toEqual([
        expect.stringContaining('{"id":"A-17","item":"lamp"}'),
        expect.stringContaining('{"city":"Oslo"}'),
      ]);
      expect(await project.run(program('tsc'))).toBe('');
    },
  );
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
    // Only the interrupted call is repeated.
    expect(model.calls.slice(earlier).map(({ request }) => request.turn)).toEqual([1, 2, 3, 3]);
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
  });
});
