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
const PAGE_TIMEOUT = 120_000;

/** Returns the text of the response. Throws if it reports a failure, also within a stream. */
async function post(url, body, headers) {
  const response = await fetch(url, {
    method: 'POST',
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

/** Returns a function that posts to a path of the web server. */
async function startRoute({ env, cwd }, stack) {
  const port = await freePort();
  const web = new Workers(join(__dirname, 'web.js'), { port }, env, cwd);
  stack.defer(() => web.stop());
  await web.add();
  const route = (path, body) => post(`http://127.0.0.1:${port}${path}`, body);
  // The first request loads the client.
  await route('/history', { thread: 'none' });
  return route;
}

/** Returns `api`, which calls a function of the workbench, and `page`, which is absent without a browser. */
async function startWorkbench({ env, cwd }, stack) {
  const [port, token] = [await freePort(), randomUUID()];
  const origin = `http://127.0.0.1:${port}`;
  const api = (name, body = {}) => post(`${origin}/api/${name}`, body, { authorization: `Bearer ${token}` });
  const options = { env: { ...env, CADRE_UI_TOKEN: token }, cwd, ready: () => api('team') };
  const server = await start(process.execPath, [CLI, 'ui', '--port', String(port), ...CONFIG], options);
  stack.defer(server.stop);
  const executablePath = findBrowser();
  if (executablePath === undefined) return { api };
  const args = ['--disable-background-networking', '--disable-component-update', '--disable-sync'];
  const browser = await chromium.launch({ executablePath, args });
  stack.defer(() => browser.close());
  const tab = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  /** Loads a page until it shows `selector`, and leaves it, so that it stops polling. */
  const page = async (path, selector) => {
    await tab.goto(`${origin}${path}#token=${token}`);
    await tab.locator(selector).first().waitFor({ timeout: PAGE_TIMEOUT });
    const text = await tab.locator('body').textContent();
    await tab.goto('about:blank');
    return text;
  };
  await page('/', 'nav');
  return { api, page };
}

/** Runs `work` with the interfaces `cli`, `client`, `route`, `api` and `page`, and with `readCounters`. */
async function withSystem(work) {
  await using stack = new AsyncDisposableStack();
  const keep = (server) => stack.adopt(server, () => server.stop());
  const cwd = mkdtempSync(join(tmpdir(), 'cadre-bench-'));
  stack.defer(() => rmSync(cwd, { recursive: true, force: true }));
  const postgres = keep(await startDatabase(cwd));
  const temporal = keep(await startTemporal(cwd));
  const counter = keep(await startRequestCounter(temporal.port));
  const model = stack.adopt(await startModel(), (one) => one.close());
  const env = Object.assign(process.env, {
    CADRE_ARTIFACTS: `postgres://postgres@127.0.0.1:${postgres.port}/postgres`,
    CADRE_DATA: cwd,
    OPENAI_API_KEY: 'any',
    OPENAI_BASE_URL: model.url,
    TEMPORAL_ADDRESS: `127.0.0.1:${counter.port}`,
  });
  const direct = { ...env, TEMPORAL_ADDRESS: `127.0.0.1:${temporal.port}` };
  keep(
    await start(process.execPath, [CLI, 'worker', ...CONFIG], {
      env: direct,
      cwd,
      ready: temporal.checkWorker,
    }),
  );
  return await work({
    cli: openCli({ env, cwd }),
    client: stack.adopt(await CadreClient.connect(), (one) => one.close()),
    route: await startRoute({ env, cwd }, stack),
    ...(await startWorkbench({ env, cwd }, stack)),
    async readCounters() {
      const { statements } = await postgres.readCounters();
      return { statements, requests: counter.count, cpu: usage({ all: [process.pid] }).cpu.all };
    },
  });
}

module.exports = { withSystem };
