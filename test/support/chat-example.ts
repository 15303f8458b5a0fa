/**
 * Runs examples/chat from the packed package, and drives it in Chromium. Importing this module registers its hooks in the
 * test file.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { supportScript } from '../../examples/chat/script';
import { pickPort } from '../../src/workers/local-server';
import { cacheFolder } from '../../src/storage/folders';
import { ScriptedModel } from '../../src/testing/scripted-model';
import { useBrowser } from './browser';
import { Cli, type CliProcess, until } from './cli';
import { type DevServer, startDevServer } from './dev-server';
import { InstalledProject, packRepository } from './installed-project';
import { ModelGate } from './model-gate';
import { TemporaryFolder } from './temporary-folder';

export const PATIENCE = 120_000;

const project = new InstalledProject();
const example = join(project.folder.path, 'package', 'examples', 'chat');
const openPage = useBrowser();
const folders: TemporaryFolder[] = [];
let model: ScriptedModel;
export let gate: ModelGate;
let server: DevServer | undefined;
let cli: Cli;
export let url: string;
let refundsFile: string;
let bookingsFile: string;
let started: CliProcess | undefined;

interface ModelFaults {
  /** True: the model refuses every request that ends with a tool's result. */
  failsAfterTools: boolean;
  /** The model answers about the review with this number when the result resolves. */
  holdReview: (number: number) => Promise<void> | undefined;
}
const NO_FAULTS: ModelFaults = { failsAfterTools: false, holdReview: () => undefined };
export const modelFaults: ModelFaults = { ...NO_FAULTS };

beforeAll(async () => {
  const { tarball } = await packRepository(project);
  await project.run('tar', 'xzf', tarball);
  model = await ScriptedModel.start(() => 'Unused', { strict: true });
  gate = await ModelGate.start(model.url);
});

beforeEach(async () => {
  const script = supportScript();
  Object.assign(modelFaults, NO_FAULTS);
  model.becomes(async (request) => {
    const review = /Review (\d+):/.exec(request.messages.at(-1)?.text ?? '');
    if (review) await modelFaults.holdReview(Number(review[1]));
    return modelFaults.failsAfterTools && request.messages.at(-1)?.role === 'tool'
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

export const gatedModel = (): Record<string, string> => ({
  CADRE_MODEL: 'openai/gpt-6-luna',
  OPENAI_BASE_URL: gate.url,
  OPENAI_API_KEY: 'scripted-key',
});
const readLog = (file: string): string => (existsSync(file) ? readFileSync(file, 'utf8') : '');
export const refunds = (): string => readLog(refundsFile);
export const bookings = (): string[] => readLog(bookingsFile).match(/^\w+ \w+/gm) ?? [];
export const chatItems = (page: Page): Locator => page.getByRole('navigation').getByRole('listitem');
export const button = (page: Page, name: string): Locator => page.getByRole('button', { name, exact: true });
export const texts = (page: Page): Promise<string[]> => page.locator('article .text').allTextContents();

async function whenReady(program: CliProcess, ...patterns: RegExp[]): Promise<CliProcess> {
  const isReady = (): boolean => patterns.every((one) => one.test(`${program.stdout}${program.stderr}`));
  await until(() => program.child.exitCode !== null || isReady(), 4 * PATIENCE);
  for (const pattern of patterns) await program.says(pattern);
  return program;
}

/** Runs the script of `npm start`, which installs and builds the example if necessary. */
export function start(
  args: readonly string[],
  environment: Record<string, string>,
  ready: RegExp,
): Promise<CliProcess> {
  started = cli.spawn(process.execPath, [join(example, 'start.js'), ...args], environment);
  return whenReady(started, ready, /Ready in/);
}

/** Starts Temporal for the current test, and returns its address. */
export async function startServer(): Promise<string> {
  server = await startDevServer();
  return server.address;
}

/** Starts Temporal, a worker and the web server as separate processes. `ofWorker`: variables of that first worker. */
export async function startSeparately(ofWorker: Record<string, string> = {}) {
  const environment = { ...gatedModel(), TEMPORAL_ADDRESS: await startServer() };
  // An earlier test may have installed and built the example.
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

export async function signIn(page: Page, user: string): Promise<void> {
  await button(page, user).click();
  await page.getByRole('button', { name: user, pressed: true }).waitFor();
}

export async function open(): Promise<Page> {
  const page = await openPage(url, { expected: /net::ERR_|status of 40[39]/ });
  page.setDefaultTimeout(PATIENCE);
  await page.context().clearCookies();
  await page.reload();
  const resumed = page.waitForResponse(/\/stream$/);
  await signIn(page, 'ada');
  await resumed;
  return page;
}

export async function expectChats(page: Page, titles: readonly string[]): Promise<void> {
  const shown = (): Promise<string[]> => chatItems(page).getByRole('link').allTextContents();
  await until(async () => (await shown()).join() === titles.join()).catch(() => undefined);
  expect(await shown()).toEqual(titles);
}

export async function send(page: Page, text: string): Promise<void> {
  await page.getByLabel('Message').fill(text);
  await button(page, 'Send').click();
}

export async function screenshot(page: Page, name: string): Promise<void> {
  const folder = process.env['CHAT_SCREENSHOTS'];
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
}
