// Drives examples/chat in Chromium. The example and Cadre come from the packed package.
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import type { Browser, Locator, Page } from 'playwright-core';
import { supportScript } from '../../examples/chat/script';
import { cacheFolder } from '../../src/storage/folders';
import { ScriptedModel } from '../../src/testing/scripted-model';
import { pickPort } from '../../src/features/dev-server/worker';
import { browserTest, useBrowser } from '../support/browser';
import { Cli, type CliProcess, ROOT, until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject, packRepository } from '../support/installed-project';
import { ModelGate, type Pause } from '../support/model-gate';
import { findNode24 } from '../support/node-24';
import { TemporaryFolder } from '../support/temporary-folder';

const PATIENCE = 120_000;
jest.setTimeout(5 * PATIENCE);

/** The answer of the second try. The first one starts with "I am sorry". */
const ANSWER =
  'Thank you for your patience. Your order A-17 left our warehouse on Monday and reached the sorting center that ' +
  'evening. The carrier has not scanned it since, and now reports it as lost. You can wait a few more days in case ' +
  'it turns up, or ask me for a refund.';

const HAS_RESUMED = "performance.getEntriesByType('resource').some(({ name }) => name.endsWith('/stream'))";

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
let bookingsFile: string;
/** True: the model refuses every request that ends with a tool's result. */
let failsAfterTools: boolean;
/** The model answers about the review with this number when the result resolves. */
let holdReview: (number: number) => Promise<void> | undefined;
let started: CliProcess | undefined;

beforeAll(async () => {
  const { tarball } = await packRepository(project);
  await project.run('tar', 'xzf', tarball);
  model = await ScriptedModel.start(() => 'Unused', { strict: true });
  gate = await ModelGate.start(model.url);
});

beforeEach(async () => {
  const script = supportScript();
  failsAfterTools = false;
  holdReview = () => undefined;
  model.becomes(async (request) => {
    const review = /Review (\d+):/.exec(request.messages.at(-1)?.text ?? '');
    if (review) await holdReview(Number(review[1]));
    return failsAfterTools && request.messages.at(-1)?.role === 'tool'
      ? { kind: 'error', status: 403 }
      : { ...((await script(request)) as { kind: 'answer' }), pace: 0, latency: 0 };
  });
  const folder = new TemporaryFolder();
  folders.push(folder);
  // The servers start much later. Until then, an outgoing connection could take a port that the system has picked.
  const unassigned = Array.from({ length: 100 }, (_, index) => 21_000 + index);
  const port = await pickPort(unassigned);
  url = `http://127.0.0.1:${port}`;
  refundsFile = join(folder.path, 'refunds.log');
  bookingsFile = join(folder.path, 'bookings.log');
  cli = new Cli(folder, {
    // AI SDK 7 does not support Node 20.
    PATH: `${dirname(findNode24())}${delimiter}${process.env['PATH']}`,
    // npm and Cadre keep their settings and downloads there.
    HOME: process.env['HOME'] ?? '',
    CADRE_CACHE: cacheFolder(),
    npm_config_prefer_offline: 'true',
    TEMPORAL_ADDRESS: `127.0.0.1:${await pickPort(unassigned, [port])}`,
    PORT: String(port),
    REFUNDS_FILE: refundsFile,
    BOOKINGS_FILE: bookingsFile,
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
const readLog = (file: string): string => (existsSync(file) ? readFileSync(file, 'utf8') : '');
const refunds = (): string => readLog(refundsFile);
const bookings = (): string[] => readLog(bookingsFile).match(/^\w+ \w+/gm) ?? [];
const booked = (day: string): string =>
  `Your delivery is booked for ${day}. The driver will call you an hour before.`;
const chatIdOf = (page: Page): string => new URL(page.url()).searchParams.get('chat') ?? '';
const chatItems = (page: Page): Locator => page.getByRole('navigation').getByRole('listitem');
const toolStates = (page: Page): Promise<string[]> => page.locator('.tool span').allTextContents();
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
  started = cli.spawn(findNode24(), [join(example, 'start.js'), ...args], environment);
  return whenReady(started, ready, /Ready in/);
}

/** Starts Temporal, a worker and the web server as separate processes. `ofWorker`: variables of that first worker. */
async function startSeparately(ofWorker: Record<string, string> = {}) {
  server = await startDevServer();
  const environment = { ...gatedModel(), TEMPORAL_ADDRESS: server.address };
  // The first test has installed and built the example, unless it was left out.
  if (!existsSync(join(example, '.next', 'BUILD_ID')))
    (await start([], environment, /worker ready/)).kill('SIGTERM');
  await started?.ended;
  const run = (name: string, args: string[], ready: RegExp, more = {}): Promise<CliProcess> =>
    whenReady(
      cli.spawn(join(example, 'node_modules', '.bin', name), args, { ...environment, ...more }),
      ready,
    );
  const startWorker = (more = {}) =>
    run('cadre', ['worker', '--config', join(example, 'cadre.config.ts')], /worker ready/, more);
  const startWeb = () => run('next', ['start', example, '--hostname', '127.0.0.1'], /Ready in/);
  const [worker, web] = await Promise.all([startWorker(ofWorker), startWeb()]);
  return { worker, web, startWorker, startWeb };
}

async function signIn(page: Page, user: string): Promise<void> {
  await button(page, user).click();
  await page.getByRole('button', { name: user, pressed: true }).waitFor();
}

async function open(): Promise<Page> {
  const page = await openPage(url, { expected: /net::ERR_|status of 40[39]/ });
  page.setDefaultTimeout(PATIENCE);
  await page.context().clearCookies();
  await page.reload();
  const resumed = page.waitForResponse(/\/stream$/);
  await signIn(page, 'ada');
  await resumed;
  return page;
}

/** Loads a page with `navigate`, and waits until it has repeated its last answer. */
async function load(page: Page, navigate: () => Promise<unknown>): Promise<void> {
  const resumed = page.waitForResponse(/\/stream$/);
  await navigate();
  const response = await resumed;
  // The browser lists a request when its response has ended.
  if (response.status() === 200) await page.waitForFunction(HAS_RESUMED);
  await page.locator('[aria-busy=false]').waitFor();
}

async function expectChats(page: Page, titles: readonly string[]): Promise<void> {
  const shown = (): Promise<string[]> => chatItems(page).getByRole('link').allTextContents();
  await until(async () => (await shown()).join() === titles.join()).catch(() => undefined);
  expect(await shown()).toEqual(titles);
}

async function deleteChat(page: Page, title: string): Promise<void> {
  page.once('dialog', (dialog) => void dialog.accept());
  await chatItems(page).filter({ hasText: title }).getByRole('button', { name: 'Delete' }).click();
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
  const chatId = chatIdOf(page);
  const stream = await (await fetch(`${api}/${chatId}/stream`, { headers: ada })).text();
  const [turn, id] = [/"messageId":"(.+?)"/, /"approvalId":"(.+?)"/].map((field) => field.exec(stream)?.[1]);
  expect([turn, id]).toEqual([expect.any(String), expect.any(String)]);
  const parts = [{ type: 'tool-refund', state: 'approval-responded', approval: { id, approved: true } }];
  const approveIn = (chat: string): Promise<Response> =>
    fetch(api, {
      method: 'POST',
      headers: { ...bob, 'content-type': 'application/json' },
      body: JSON.stringify({ id: chat, messages: [{ id: turn, role: 'assistant', parts }] }),
    });
  const tryChat = async (chat: string, headers: Record<string, string>): Promise<number[]> => {
    const path = encodeURIComponent(chat);
    const responses = await Promise.all([
      fetch(`${api}/${path}/stream`, { headers }),
      fetch(`${api}/${path}/stream`, { headers, method: 'DELETE' }),
      fetch(`${url}/api/chats/${path}`, { headers, method: 'DELETE' }),
    ]);
    return responses.map(({ status }) => status);
  };
  expect(await tryChat(chatId, {})).toEqual([403, 403, 403]);
  expect(await tryChat(`ada/${chatId}`, bob)).toEqual([403, 403, 403]);
  expect((await approveIn(`ada/${chatId}`)).status).toBe(403);
  // For Bob, the same id is an empty chat.
  expect(await tryChat(chatId, bob)).toEqual([204, 204, 202]);
  expect(await (await approveIn(chatId)).text()).toContain('outdated');
  await signIn(page, 'bob');
  expect(await texts(page)).toEqual([]);
  await expectChats(page, []);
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
    const { worker, web, startWorker, startWeb } = await startSeparately();
    await converse({
      async loseAttempt() {
        worker.kill('SIGKILL');
        await startWorker();
      },
      async restartWebServer() {
        if (process.platform === 'linux') {
          // Some builds of Node link libsqlite3 themselves.
          expect(readFileSync(`/proc/${web.pid}/maps`, 'utf8')).not.toMatch(/core-bridge|libsql(?!ite)/);
        }
        web.kill('SIGKILL');
        await web.ended;
        await startWeb();
      },
    });
  },
);

/** Changes Friday to Monday. `interruptUndo` runs after Friday's booking is cancelled, but before Cadre knows that. */
async function editWithUndo(page: Page, interruptUndo: () => Promise<void>): Promise<void> {
  await send(page, 'Deliver it on Friday.');
  await expectChats(page, ['Deliver it on Friday.']);
  expect(bookings()).toEqual(['booked Friday']);
  await button(page, 'Edit').click();
  await page.getByLabel('New text').fill('Deliver it on Monday.');
  await screenshot(page, 'editing');
  await button(page, 'Save').click();
  await until(() => bookings().length > 1, PATIENCE);
  expect(bookings()).toEqual(['booked Friday', 'cancelled Friday']);
  await screenshot(page, 'undoing');
  await interruptUndo();

  await button(page, 'Retry').waitFor();
  const edited = ['Deliver it on Monday.', `I have cancelled Friday. ${booked('Monday')}`];
  expect(await texts(page)).toEqual(edited);
  expect(bookings()).toEqual(['booked Friday', 'cancelled Friday', 'booked Monday']);
  await expectChats(page, ['Deliver it on Monday.']);
  await load(page, () => page.reload());
  expect(await texts(page)).toEqual(edited);
  await screenshot(page, 'edited');
}

async function failAndRetry(page: Page): Promise<void> {
  const earlier = bookings().length;
  failsAfterTools = true;
  await send(page, 'Deliver it on Tuesday.');
  await page.locator('[data-status=failed]').waitFor();
  expect(await toolStates(page)).toEqual(['Undone']);
  await screenshot(page, 'failed');
  failsAfterTools = false;
  await button(page, 'Retry').click();
  await page.locator('[data-status=completed]').waitFor();
  expect(await texts(page)).toEqual(['Deliver it on Tuesday.', booked('Tuesday')]);
  expect(await toolStates(page)).toEqual(['Done']);
  expect(bookings().slice(earlier)).toEqual(['booked Tuesday', 'cancelled Tuesday', 'booked Tuesday']);
}

async function stopAndReload(page: Page): Promise<void> {
  const earlier = bookings().length;
  const paused = gate.pauseAfter('for Thursday');
  await send(page, 'And another one on Thursday.');
  await page.getByText('for Thursday').waitFor();
  await button(page, 'Stop').click();
  await page.locator('[data-status=cancelled]').waitFor();
  (await paused).cut();
  const half = await texts(page);
  expect(half.at(-1)).toMatch(/^Your delivery is booked for Thursday.{0,10}$/);
  expect(await toolStates(page)).toEqual(['Done', 'Undone']);
  await load(page, () => page.reload());
  expect(await texts(page)).toEqual(half);
  expect(await toolStates(page)).toEqual(['Done', 'Undone']);
  expect(bookings().slice(earlier)).toEqual(['booked Thursday', 'cancelled Thursday']);
  await screenshot(page, 'stopped');
}

async function typeDuringApproval(page: Page): Promise<void> {
  await send(page, 'Refund my order.');
  await button(page, 'Approve').waitFor();
  await send(page, 'Wait. Is a refund free?');
  await page.locator('[data-status=completed] ~ [data-status=waiting]').waitFor();
  expect((await toolStates(page)).slice(-2)).toEqual(['Denied', 'Needs your approval']);
  expect(await button(page, 'Approve').count()).toBe(1);
  await screenshot(page, 'typed');
  expect(refunds()).toBe('');
  await button(page, 'Approve').click();
  await page.locator('[data-status=completed]').nth(1).waitFor();
  expect(refunds()).toBe('A-17 120\n');
}

async function useTwoTabs(first: Page): Promise<void> {
  const second = await (first.context().browser() as Browser).newPage({
    storageState: await first.context().storageState(),
  });
  second.setDefaultTimeout(PATIENCE);
  await load(second, () => second.goto(first.url()));
  const paused = gate.pauseAfter('for Friday');
  await send(second, 'Deliver it on Friday.');
  await second.getByText('for Friday').waitFor();
  await send(second, 'And another one on Monday.');
  await second.locator('.waiting').waitFor();
  await screenshot(second, 'waiting');
  (await paused).release();
  await second.getByText(booked('Monday')).waitFor();
  await button(second, 'Retry').waitFor();

  // A real click would give the tab the focus, and it would catch up first.
  await button(first, 'Retry').dispatchEvent('click');
  await first.getByText('The chat has newer messages').waitFor();
  await first.getByText(booked('Monday')).waitFor();
  expect([await texts(first), bookings()]).toEqual([await texts(second), ['booked Friday', 'booked Monday']]);
  await screenshot(first, 'caught-up');

  await send(first, 'Deliver one on Tuesday.');
  await first.locator('[data-status=completed]').nth(3).waitFor();
  await second.evaluate("window.dispatchEvent(new Event('focus'))");
  await second.getByText(booked('Tuesday')).waitFor();
  expect(await texts(second)).toEqual(await texts(first));
  await second.close();
}

browserTest('a user edits, retries, stops and deletes chats, and an undo survives SIGKILL', async () => {
  const preload = join(ROOT, 'test', 'support', 'hang-after-cancel.js');
  const { worker, startWorker } = await startSeparately({
    NODE_OPTIONS: `--require ${JSON.stringify(preload)}`,
  });
  const page = await open();
  const newChat = (): Promise<void> => load(page, () => page.getByRole('link', { name: 'New chat' }).click());
  await editWithUndo(page, async () => {
    worker.kill('SIGKILL');
    await startWorker();
  });
  const first = page.url();
  await newChat();
  await failAndRetry(page);
  await stopAndReload(page);
  await newChat();
  await typeDuringApproval(page);
  await expectChats(page, ['Refund my order.', 'Deliver it on Tuesday.', 'Deliver it on Monday.']);

  await deleteChat(page, 'Monday');
  await expectChats(page, ['Refund my order.', 'Deliver it on Tuesday.']);
  // A chat with an unfinished turn can be deleted too. A new chat takes its place.
  await send(page, 'Refund it again.');
  await button(page, 'Approve').waitFor();
  await load(page, () => deleteChat(page, 'Refund'));
  expect(await texts(page)).toEqual([]);
  await expectChats(page, ['Deliver it on Tuesday.']);
  await screenshot(page, 'deleted');
  // The messages go first. The test does not wait for Temporal, which needs up to a minute for the histories.
  const readFirst = async (): Promise<string> => {
    const response = await fetch(first, { headers: { cookie: 'user=ada' } });
    return response.ok ? response.text() : 'Monday';
  };
  await until(async () => !(await readFirst()).includes('Monday'));
  await load(page, () => chatItems(page).getByRole('link').click());
  expect((await texts(page))[0]).toBe('Deliver it on Tuesday.');
  expect(refunds()).toBe('A-17 120\n');
});

browserTest('two tabs agree, a message waits for an answer, and an old Retry cancels nothing', async () => {
  await startSeparately();
  const page = await open();
  await send(page, 'Where is my order?');
  await button(page, 'Retry').waitFor();
  await useTwoTabs(page);
});

/** Holds the reviews after `count`. Returns the function that releases them. */
function holdReviewsAfter(count: number): () => void {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  holdReview = (number) => (number > count ? released : undefined);
  return release;
}

browserTest(
  'a job maps 200 rows while the user chats, survives SIGKILL, and ends with one notice',
  async () => {
    const { worker, startWorker } = await startSeparately();
    const page = await open();
    const releaseFirst = holdReviewsAfter(80);
    await send(page, 'Read the reviews.');
    await page.getByText('80 of 200').waitFor();
    await page.reload();
    await page.getByText('80 of 200').waitFor();

    // The page is not reloaded from here until the notice is answered.
    await send(page, 'Deliver it on Friday.');
    await page.locator('[data-status=completed]').nth(1).waitFor();
    await screenshot(page, 'job');
    worker.kill('SIGKILL');
    await worker.ended;
    const releaseRest = holdReviewsAfter(150);
    releaseFirst();
    await startWorker();
    await page.getByText('150 of 200').waitFor();
    expect(await page.locator('.job-end').count()).toBe(0);
    releaseRest();
    await page.locator('[data-status=completed] .job-end').waitFor();
    await page.getByRole('progressbar').waitFor({ state: 'detached' });
    await screenshot(page, 'notice');

    const expectOneNotice = async (): Promise<void> => {
      expect(await texts(page)).toEqual([
        'Read the reviews.',
        'I am reading them, and will tell you when I am done.',
        'Deliver it on Friday.',
        booked('Friday'),
        'I have read 200 reviews, and 150 are positive.',
      ]);
      expect(await page.locator('.job-end').allTextContents()).toEqual([
        'Background job read-reviews: completed',
      ]);
    };
    await expectOneNotice();
    await load(page, () => page.reload());
    await expectOneNotice();
    expect(bookings()).toEqual(['booked Friday']);
  },
);

const serverlessTest = process.env['CADRE_TEST_CONTROLLER'] === '0' ? test.skip : browserTest;

serverlessTest('the same conversation works under `cadre dev --serverless`', async () => {
  await start(['--serverless'], gatedModel(), /Temporal invokes version/);
  await converse({ loseAttempt: ({ cut }) => cut() });
});
