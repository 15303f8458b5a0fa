/** Starts PostgreSQL, Temporal, a worker, a web server, the workbench and a browser, each as a separate process. */
const { execFile } = require('node:child_process');
const { randomUUID } = require('node:crypto');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { promisify } = require('node:util');
const { chromium } = require('playwright-core');
const { CadreClient } = require('../../dist/client');
const { findBrowser } = require('../../scripts/find-browser');
const { startDatabase } = require('../chat/database');
const { startTemporal } = require('../chat/temporal');
const { usage } = require('../peers/accounting');
const { Workers } = require('../peers/children');
const { freePort, start } = require('../peers/programs');
const { startModel } = require('./model');
const { startRequestCounter } = require('./request-counter');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const CONFIG = ['--config', join(__dirname, 'cadre.config.js')];
const PAGE_TIMEOUT = 20_000;

/** Posts `body`, or sends a GET without one. Returns the text of the response. Throws if it reports a failure, also within a stream. */
async function send(url, body, headers) {
  const response = await fetch(url, {
    method: body === undefined ? 'GET' : 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok || /^(\{"kind":"failed"|data: \{"type":"error")/m.test(text))
    throw new Error(`${url} has failed: ${text.slice(-500)}`);
  return text;
}

/** Returns a function that runs a command and returns its output. */
function openCli(options) {
  return async (line, stdin = '') => {
    const args = [CLI, ...line.split(' '), ...CONFIG];
    const running = promisify(execFile)(process.execPath, args, { ...options, maxBuffer: Infinity });
    running.child.stdin.end(stdin);
    return (await running).stdout;
  };
}

/** Returns a function that loads a page, or undefined without a browser. */
async function startBrowser(stack) {
  const executablePath = findBrowser();
  if (executablePath === undefined) return undefined;
  const args = ['--disable-background-networking', '--disable-component-update', '--disable-sync'];
  const browser = await chromium.launch({ executablePath, args });
  stack.defer(() => browser.close());
  const tab = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  tab.setDefaultTimeout(PAGE_TIMEOUT);
  /** Clicks `opener` if it is given, and waits for `selector`. Then it leaves the page, which stops its polls. */
  return async (url, selector, opener) => {
    try {
      await tab.goto(url);
      if (opener !== undefined) await tab.locator(opener).click();
      await tab.locator(selector).first().waitFor();
      return await tab.locator('body').textContent();
    } finally {
      await tab.goto('about:blank');
    }
  };
}

/** Returns `route`, which sends a request to the chat route, and the mounted inbox as `staff` and `staffPage`. */
async function startWebServer({ env, cwd, load }, stack) {
  const port = await freePort();
  const origin = `http://127.0.0.1:${port}`;
  const web = new Workers(join(__dirname, 'web.js'), { port }, env, cwd);
  stack.defer(() => web.stop());
  await web.add();
  const route = (path, body) => send(`${origin}${path}`, body);
  const staff = (name, body = {}) => send(`${origin}/inbox?call=${name}`, body);
  // The first request of each handler loads its client.
  await route('/history', { thread: 'none' });
  await staff('inbox');
  return { route, staff, staffPage: load && ((query) => load(`${origin}/inbox${query}`, '.question')) };
}

/** Returns `api`, which calls a function of the workbench, and `page`, which loads one of its pages. */
async function startWorkbench({ env, cwd, load }, stack) {
  const [port, token] = [await freePort(), randomUUID()];
  const origin = `http://127.0.0.1:${port}`;
  const api = (name, body = {}) => send(`${origin}/api/${name}`, body, { authorization: `Bearer ${token}` });
  const options = { env: { ...env, CADRE_UI_TOKEN: token }, cwd, ready: () => api('team') };
  const server = await start(process.execPath, [CLI, 'ui', '--port', String(port), ...CONFIG], options);
  stack.defer(server.stop);
  const page = load && ((path, ...selectors) => load(`${origin}${path}#token=${token}`, ...selectors));
  await page?.('/', 'nav');
  return { api, page };
}

/**
 * Runs `work` with the interfaces, `readCounters` and the working `folder`. All processes get the environment
 * `variables`. Without a browser, `page` and `staffPage` are undefined.
 */
async function withSystem(variables, work) {
  await using stack = new AsyncDisposableStack();
  const keep = (server) => stack.adopt(server, () => server.stop());
  const cwd = mkdtempSync(join(tmpdir(), 'cadre-bench-'));
  stack.defer(() => rmSync(cwd, { recursive: true, force: true }));
  const postgres = keep(await startDatabase(cwd));
  const temporal = keep(await startTemporal(cwd));
  const counter = keep(await startRequestCounter(temporal.port));
  const model = stack.adopt(await startModel(), (one) => one.close());
  stack.defer(() => Object.keys(variables).forEach((name) => delete process.env[name]));
  const env = Object.assign(process.env, {
    ...variables,
    CADRE_ARTIFACTS: `postgres://postgres@127.0.0.1:${postgres.port}/postgres`,
    CADRE_DATA: cwd,
    OPENAI_API_KEY: 'any',
    OPENAI_BASE_URL: model.url,
    TEMPORAL_ADDRESS: `127.0.0.1:${counter.port}`,
  });
  const direct = { ...env, TEMPORAL_ADDRESS: `127.0.0.1:${temporal.port}` };
  const options = { env: direct, cwd, ready: temporal.checkWorker };
  const [load] = await Promise.all([
    startBrowser(stack),
    start(process.execPath, [CLI, 'worker', ...CONFIG], options).then(keep),
  ]);
  const [web, workbench] = await Promise.all([
    startWebServer({ env, cwd, load }, stack),
    startWorkbench({ env, cwd, load }, stack),
  ]);
  const commands = new AbortController();
  stack.defer(() => commands.abort());
  return await work({
    folder: cwd,
    cli: openCli({ env, cwd, signal: commands.signal }),
    client: stack.adopt(await CadreClient.connect(), (one) => one.close()),
    ...web,
    ...workbench,
    async readCounters() {
      const { statements } = await postgres.readCounters();
      return { statements, requests: counter.count, cpu: usage({ all: [process.pid] }).cpu.all };
    },
  });
}

module.exports = { withSystem };
