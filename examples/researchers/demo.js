// Three researchers share a board, with a scripted model and a local library. One changes course after another's note,
// their worker is killed, and the note of a failed one is withdrawn. Run it with `npm run demo:researchers`.
const { spawn } = require('node:child_process');
const { EventEmitter, once } = require('node:events');
const { mkdtempSync, rmSync } = require('node:fs');
const { createServer } = require('node:http');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { CadreClient } = require('cadre/client');
const { ScriptedModel } = require('cadre/testing');
const { CLOSED, PAGES, RUMOUR, answer, listNotes } = require('./script');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const CONFIG = ['--config', join(__dirname, 'cadre.config.ts')];
const DATA = mkdtempSync(join(tmpdir(), 'cadre-researchers-'));
/** The library holds each page back until this milestone, so that every run has the same order. */
const GATES = {
  harbours: 'calais requested',
  forum: 'ports completed',
  calais: 'fares posted',
  tariff: 'worker killed',
  dunkirk: 'fares failed',
};
const children = [];
const reached = new Set();
const milestones = new EventEmitter();

/** Marks a milestone as reached. Prints `line` the first time. */
function reach(milestone, line) {
  if (reached.has(milestone)) return;
  if (line !== undefined) console.log(`  ${line}`);
  reached.add(milestone);
  milestones.emit(milestone);
}

async function waitFor(milestone) {
  if (!reached.has(milestone)) await once(milestones, milestone);
}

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

/** Starts the library, and returns its address. */
async function startLibrary() {
  const serve = async ({ url }, response) => {
    const page = url.slice(1);
    reach(`${page} requested`);
    await waitFor(GATES[page]);
    response.writeHead(page in PAGES ? 200 : 410).end(PAGES[page]);
  };
  const server = createServer((request, response) => void serve(request, response));
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

const isRoute = ({ messages }) => messages[0].text.includes('Which route');

/** Answers with the script, and prints what the researcher of the route learns and does. */
function answerAndReport(request) {
  const reply = answer(request);
  if (!isRoute(request)) return reply;
  const { arrived, withdrawn } = listNotes(request);
  for (const note of arrived) reach(`got ${note}`, `route   gets the note "${note}"`);
  for (const note of withdrawn) reach(`lost ${note}`, `route   gets the withdrawal of "${note}"`);
  const page = reply.toolCalls?.[0].input.page;
  if (page !== undefined) reach(`chose ${page}`, `route   looks up the ferry to ${page}`);
  return reply;
}

/** Starts a worker, kills it while two researchers wait for a page, and starts another one. */
async function runWorkers(library) {
  const startWorker = () => start(['worker', ...CONFIG], { LIBRARY_URL: library });
  const { child } = await startWorker();
  await Promise.all([waitFor('tariff requested'), waitFor('dunkirk requested')]);
  child.kill('SIGKILL');
  await child.ended;
  reach('worker killed', '        (the demo kills the worker, and starts another one)');
  await startWorker();
}

/** Prints the notes and the ends of the steps. Returns all events when the task has ended. */
async function follow(task) {
  const events = [];
  for await (const event of task.events({ follow: true })) {
    events.push(event);
    const { type, note, step = note?.step } = event;
    const report = (verb, text) => reach(`${step} ${verb}`, `${step.padEnd(6)}  ${text}`);
    // The library would wait in vain for the milestones of such a step.
    if (type === 'stepFailed' && step !== 'fares')
      throw new Error(`${step} failed: ${event.failure.message}`);
    if (type === 'notePosted') report('posted', `posts "${note.value}"`);
    if (type === 'stepFailed') report('failed', `fails: ${event.failure.message}`);
    if (type === 'stepCompleted' && step !== 'run') report('completed', 'completes');
  }
  return events;
}

function checkRun({ calls }, events, report) {
  const requests = calls.map(({ request }) => request);
  const route = requests.filter(isRoute);
  const [first, last] = [route[0], route.at(-1)].map(listNotes);
  check(
    first.arrived.length === 0 && last.arrived.includes(CLOSED) && reached.has('chose dunkirk'),
    "A running researcher changed course after another's note.",
  );
  const select = (type) => events.filter((event) => event.type === type);
  const retried = new Set(select('stepRetried').map(({ step }) => step));
  const turns = new Set(requests.map(({ messages, turn }) => `${turn} ${messages[0].text}`));
  check(
    retried.has('route') && select('notePosted').length === 2 && turns.size === requests.length,
    'The killed worker lost no note and doubled none, and no model call was repeated.',
  );
  check(
    last.withdrawn.join() === RUMOUR && report.includes(CLOSED) && !report.includes(RUMOUR),
    "The failed researcher's note was withdrawn: its reader was notified, and the writer never saw it.",
  );
}

async function main(model) {
  Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any', CADRE_DATA: DATA });
  process.env.TEMPORAL_ADDRESS = (await start(['server'])).address;
  const library = await startLibrary();
  const client = await CadreClient.connect({ cadre: 'researchers' });
  try {
    const task = await client.start('survey', { cargo: 'lamps' });
    const [events, report] = await Promise.all([follow(task), task.result(), runWorkers(library)]);
    console.log(`\n${String(report)}\n`);
    checkRun(model, events, String(report));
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

void ScriptedModel.start(answerAndReport, { strict: true }).then((model) =>
  main(model)
    .catch((error) => check(false, error.message))
    .then(() => cleanUp(model)),
);
