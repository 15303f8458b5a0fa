// Five researchers on two workers read 20 pages in two rounds, with a scripted model and a local library. The demo kills
// a worker in the first round, after each researcher has noted one page and claimed another. Run it with `npm run demo:researchers`.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { mkdtempSync, rmSync } = require('node:fs');
const { createServer } = require('node:http');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { CadreClient } = require('cadre/client');
const { ScriptedModel } = require('cadre/testing');
const { PAGES, answer, listKnownPages, writePage } = require('./script');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const CONFIG = ['--config', join(__dirname, 'cadre.config.ts')];
const DATA = mkdtempSync(join(tmpdir(), 'cadre-researchers-'));
const RESEARCHERS = 5;
const children = [];

function check(holds, claim) {
  console.log(`${holds ? '✓' : '✗'} ${claim}`);
  if (!holds) process.exitCode = 1;
}

/** Starts a server or a worker. Resolves when it is ready, with the JSON that it prints then. */
async function start(args, variables) {
  const env = { ...process.env, ...variables };
  const child = spawn(process.execPath, [CLI, ...args, '--json'], {
    env,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  children.push(Object.assign(child, { ended: once(child, 'exit') }));
  for await (const line of createInterface(child.stdout)) {
    const ready = JSON.parse(line);
    if (ready.error !== undefined) throw new Error(ready.error.message);
    return { child, ...ready };
  }
  throw new Error(`cadre ${args[0]} ended before it was ready. Run it to see why.`);
}

/**
 * Starts the library, which serves `/WORKER/PAGE` and adds each page that it sends to `sent`. In the first round, it
 * answers only when all researchers wait. At their second pages, it calls `kill` with the worker that has most of them.
 */
async function startLibrary(sent, kill) {
  const send = ({ page, response }) => response.end(writePage(page), () => sent.push(page));
  const held = [];
  const serve = async (request, response) => {
    const [, worker, page] = request.url.split('/');
    if (held.length === 2 * RESEARCHERS) {
      send({ page, response });
      return;
    }
    if (held.push({ worker, page, response }) % RESEARCHERS !== 0) return;
    const waiting = held.slice(-RESEARCHERS);
    if (held.length === RESEARCHERS) {
      waiting.forEach(send);
      return;
    }
    const [a, b] = ['A', 'B'].map((name) => waiting.filter((one) => one.worker === name));
    const [lost, others] = a.length > b.length ? [a, b] : [b, a];
    await kill(lost[0].worker, lost.length);
    others.forEach(send);
  };
  const server = createServer((request, response) => void serve(request, response));
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

function checkRun({ calls }, sent) {
  const requests = calls.map(({ request }) => request);
  const seen = requests.filter(({ turn }) => turn === 1).map((request) => listKnownPages(request).length);
  const [first, second, writer] = [seen.slice(0, 5), seen.slice(5, 10), seen.slice(10)];
  check(first.join() === '0,0,0,0,0', `Findings that the first round saw: ${first.join(', ')}.`);
  check(second.join() === '10,10,10,10,10', `Findings that the second round saw: ${second.join(', ')}.`);
  check(writer.join() === '20', `Findings that the writer saw: ${writer.join(', ')}.`);
  check(
    requests.some(({ messages }) => messages.at(-1).text.includes('Another researcher')),
    'Researchers asked for the same pages, and the claims refused them.',
  );
  const pages = new Set(sent).size;
  check(sent.length === 20 && pages === 20, `The library sent ${pages} pages in ${sent.length} responses.`);
}

async function main(model) {
  Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any', CADRE_DATA: DATA });
  process.env.TEMPORAL_ADDRESS = (await start(['server'])).address;
  const [workers, sent] = [{}, []];
  const library = await startLibrary(sent, async (name, researchers) => {
    workers[name].child.kill('SIGKILL');
    await workers[name].child.ended;
    console.log(`  (the demo kills worker ${name}, which runs ${researchers} of the researchers)`);
  });
  // One worker cannot take all five researchers.
  for (const name of ['A', 'B'])
    workers[name] = await start(['worker', '--concurrency', '4', ...CONFIG], {
      LIBRARY_URL: `${library}/${name}`,
    });
  const nameWorker = (identity) => (identity.startsWith(`${workers.A.child.pid}@`) ? 'A' : 'B');

  const client = await CadreClient.connect({ cadre: 'researchers' });
  try {
    // The team keeps its findings, also on a server that was already running.
    const task = await client.start('survey', { topic: `Lighthouses ${Date.now()}`, pages: PAGES });
    const [started, retried] = [new Map(), new Set()];
    for await (const event of task.events({ follow: true })) {
      if (event.type === 'stepStarted') started.set(event.step, nameWorker(event.worker));
      if (event.type === 'stepRetried') retried.add(event.step);
      if (event.type !== 'stepCompleted' || event.step === 'run') continue;
      const note = retried.has(event.step) ? ', after a retry' : '';
      console.log(`  ${event.step.padEnd(8)}  completed on worker ${started.get(event.step)}${note}`);
    }
    console.log(`\n${String(await task.result())}\n`);
    checkRun(model, sent);
  } finally {
    await client.close();
  }
}

async function cleanUp(model) {
  for (const child of children.toReversed()) {
    child.kill('SIGTERM');
    await child.ended;
  }
  await model.close();
  rmSync(DATA, { recursive: true, force: true });
}

void ScriptedModel.start(answer, { strict: true }).then((model) =>
  main(model)
    .catch((error) => check(false, error.message))
    .then(() => cleanUp(model)),
);
