// Drives examples/chat in Chromium. The example and Cadre come from the packed package.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { supportScript } from '../../examples/chat/script';
import { cacheFolder } from '../../src/storage/folders';
import { ScriptedModel } from '../../src/testing/scripted-model';
import { pickPort } from '../../src/features/dev-server/worker';
import { browserTest, useBrowser } from '../support/browser';
import { Cli, type CliProcess, until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject, packRepository } from '../support/installed-project';
import { ModelGate, type Pause } from '../support/model-gate';
import { TemporaryFolder } from '../support/temporary-folder';

const PATIENCE = 120_000;
jest.setTimeout(5 * PATIENCE);

/** The answer of the second try. The first one starts with "I am sorry". */
const ANSWER =
  'Thank you for your patience. Your order A-17 left our warehouse on Monday and reached the sorting center that ' +
  'evening. The carrier has not scanned it since, and now reports it as lost. You can wait a few more days in case ' +
  'it turns up, or ask me for a refund.';

const project = new InstalledProject();
const example = join(project.folder.path, 'package', 'examples', 'chat');
const openPage = useBrowser();
const folders: TemporaryFolder[] = [];
let model: ScriptedModel;
let gate: ModelGate;
let server: DevServer | undefined;
let cli: Cli;
let url: string;
let refundsFile: string;
let started: CliProcess | undefined;

beforeAll(async () => {
  const { tarball } = await packRepository(project);
  await project.run('tar', 'xzf', tarball);
  model = await ScriptedModel.start(() => 'Unused', { strict: true });
  gate = await ModelGate.start(model.url);
});

beforeEach(async () => {
  const script = supportScript();
  model.becomes(async (request) => ({ ...((await script(request)) as { kind: 'answer' }), pace: 0 }));
  const folder = new TemporaryFolder();
  folders.push(folder);
  // The servers start much later. Until then, an outgoing connection could take a port that the system has picked.
  const unassigned = Array.from({ length: 100 }, (_, index) => 21_000 + index);
  const port = await pickPort(unassigned);
  url = `http://127.0.0.1:${port}`;
  refundsFile = join(folder.path, 'refunds.log');
  cli = new Cli(folder, {
    // npm and Cadre keep their settings and downloads there.
    HOME: process.env['HOME'] ?? '',
    CADRE_CACHE: cacheFolder(),
    npm_config_prefer_offline: 'true',
    TEMPORAL_ADDRESS: `127.0.0.1:${await pickPort(unassigned, [port])}`,
    PORT: String(port),
    REFUNDS_FILE: refundsFile,
    NEXT_TELEMETRY_DISABLED: '1',
  });
});

afterEach(async () => {
  // `start.js` must stop its own children.
  started?.kill('SIGTERM');
  await started?.ended;
  await cli.stop();
  await server?.stop();
  server = undefined;
});

afterAll(async () => {
  gate?.close();
  await model?.close();
  for (const folder of folders) folder.remove();
  project.remove();
});

const gatedModel = (): Record<string, string> => ({
  CADRE_MODEL: 'openai/gpt-6-luna',
  OPENAI_BASE_URL: gate.url,
  OPENAI_API_KEY: 'scripted-key',
});
const refunds = (): string => (existsSync(refundsFile) ? readFileSync(refundsFile, 'utf8') : '');
const button = (page: Page, name: string): Locator => page.getByRole('button', { name, exact: true });
const texts = (page: Page): Promise<string[]> => page.locator('article .text').allTextContents();

async function whenReady(program: CliProcess, ...patterns: RegExp[]): Promise<CliProcess> {
  const isReady = (): boolean => patterns.every((one) => one.test(`${program.stdout}${program.stderr}`));
  await until(() => program.child.exitCode !== null || isReady(), 4 * PATIENCE);
  for (const pattern of patterns) await program.says(pattern);
  return program;
}

/** Runs the script of `npm start`, which installs and builds the example if necessary. */
function start(
  args: readonly string[],
  environment: Record<string, string>,
  ready: RegExp,
): Promise<CliProcess> {
  started = cli.spawn(process.execPath, [join(example, 'start.js'), ...args], environment);
  return whenReady(started, ready, /Ready in/);
}

async function signIn(page: Page, user: string): Promise<void> {
  await button(page, user).click();
  await page.getByRole('button', { name: user, pressed: true }).waitFor();
}

async function open(): Promise<Page> {
  const page = await openPage(url, { expected: /net::ERR_|status of 403/ });
  page.setDefaultTimeout(PATIENCE);
  await page.context().clearCookies();
  await page.reload();
  const resumed = page.waitForResponse(/\/stream$/);
  await signIn(page, 'ada');
  await resumed;
  return page;
}

async function send(page: Page, text: string): Promise<void> {
  await page.getByLabel('Message').fill(text);
  await button(page, 'Send').click();
}

async function screenshot(page: Page, name: string): Promise<void> {
  const folder = process.env['CHAT_SCREENSHOTS'];
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
}

interface Faults {
  /** Ends the attempt whose answer is paused. */
  readonly loseAttempt: (pause: Pause) => unknown;
  readonly restartWebServer?: () => Promise<void>;
}

async function converse({ loseAttempt, restartWebServer }: Faults): Promise<void> {
  const page = await open();
  const firstTry = gate.pauseAfter('on Monday');
  await send(page, 'Where is my order?');
  await page.getByText('on Monday').waitFor();
  const half = await texts(page);
  expect(half).toEqual(['Where is my order?', expect.stringMatching(/^I am sorry.* on Monday.{0,10}$/)]);
  await page.reload();
  await page.getByText('on Monday').waitFor();
  expect(await texts(page)).toEqual([
    'Where is my order?',
    expect.stringMatching(/^I am sorry.* on Monday.{0,10}$/),
  ]);
  await screenshot(page, 'half');

  // The page is not reloaded from here until the answer is complete.
  const secondTry = gate.pauseAfter('sorting center');
  await loseAttempt(await firstTry);
  await page.getByText('sorting center').waitFor();
  await restartWebServer?.();
  (await secondTry).release();
  await page.locator('[data-status=completed]').waitFor();
  expect(await texts(page)).toEqual(['Where is my order?', ANSWER]);

  await send(page, 'Please refund it.');
  await button(page, 'Approve').waitFor();
  await page.reload();
  await button(page, 'Approve').waitFor();
  await screenshot(page, 'approval');
  await expectNoAccessForBob(page);
  expect(refunds()).toBe('');

  await button(page, 'Approve').click();
  await page.locator('[data-status=completed]').nth(1).waitFor();
  const all = [
    'Where is my order?',
    ANSWER,
    'Please refund it.',
    'I can refund it now.',
    'Done. The money is on its way back to you.',
  ];
  expect(await texts(page)).toEqual(all);
  await screenshot(page, 'done');
  await page.reload();
  await until(async () => (await texts(page)).join() === all.join());
  expect(refunds()).toBe('A-17 120\n');
}

/** Bob knows the ids of Ada's chat, turn and approval. */
async function expectNoAccessForBob(page: Page): Promise<void> {
  const [api, ada, bob] = [`${url}/api/chat`, { cookie: 'user=ada' }, { cookie: 'user=bob' }];
  const stream = await (await fetch(`${api}/support-ada/stream`, { headers: ada })).text();
  const [turn, id] = [/"messageId":"(.+?)"/, /"approvalId":"(.+?)"/].map((field) => field.exec(stream)?.[1]);
  expect([turn, id]).toEqual([expect.any(String), expect.any(String)]);
  const parts = [{ type: 'tool-refund', state: 'approval-responded', approval: { id, approved: true } }];
  const approveIn = (chat: string): Promise<Response> =>
    fetch(api, {
      method: 'POST',
      headers: { ...bob, 'content-type': 'application/json' },
      body: JSON.stringify({ id: chat, messages: [{ id: turn, role: 'assistant', parts }] }),
    });
  const refused = await Promise.all([
    fetch(`${api}/support-ada/stream`, { headers: bob }),
    fetch(`${api}/support-ada/stream`, { headers: bob, method: 'DELETE' }),
    approveIn('support-ada'),
  ]);
  expect(refused.map(({ status }) => status)).toEqual([403, 403, 403]);
  expect(await (await approveIn('support-bob')).text()).toContain('outdated');
  await signIn(page, 'bob');
  expect(await texts(page)).toEqual([]);
  await signIn(page, 'ada');
  await button(page, 'Approve').waitFor();
}

browserTest('one command starts the example without a key', async () => {
  server = await startDevServer();
  await start([], { TEMPORAL_ADDRESS: server.address }, /worker ready/);
  const page = await open();
  await send(page, 'Refund my order.');
  await button(page, 'Deny').click();
  await page.locator('[data-status=completed]').waitFor();
  expect((await texts(page)).at(-1)).toBe('All right, I have not refunded it.');
  expect(refunds()).toBe('');
});

browserTest(
  'a conversation survives a reload, SIGKILL of the worker and a restart of the web server',
  async () => {
    server = await startDevServer();
    const environment = { ...gatedModel(), TEMPORAL_ADDRESS: server.address };
    // The first test has installed and built the example, unless this one runs alone.
    if (!existsSync(join(example, '.next', 'BUILD_ID')))
      (await start([], environment, /worker ready/)).kill('SIGTERM');
    await started?.ended;
    const run = (name: string, args: string[], ready: RegExp): Promise<CliProcess> =>
      whenReady(cli.spawn(join(example, 'node_modules', '.bin', name), args, environment), ready);
    const startWorker = () =>
      run('cadre', ['worker', '--config', join(example, 'cadre.config.ts')], /worker ready/);
    const startWeb = () => run('next', ['start', example, '--hostname', '127.0.0.1'], /Ready in/);
    const [worker, web] = await Promise.all([startWorker(), startWeb()]);
    await converse({
      async loseAttempt() {
        worker.kill('SIGKILL');
        await startWorker();
      },
      async restartWebServer() {
        if (process.platform === 'linux') {
          expect(readFileSync(`/proc/${web.pid}/maps`, 'utf8')).not.toMatch(/core-bridge|libsql/);
        }
        web.kill('SIGKILL');
        await web.ended;
        await startWeb();
      },
    });
  },
);

const serverlessTest = process.env['CADRE_TEST_CONTROLLER'] === '0' ? test.skip : browserTest;

serverlessTest('the same conversation works under `cadre dev --serverless`', async () => {
  await start(['--serverless'], gatedModel(), /Temporal invokes version/);
  await converse({ loseAttempt: ({ cut }) => cut() });
});
