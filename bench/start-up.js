// Measures how long a user waits for each command or import, from a cold start to its end. For a worker,
// measures the time until the line "worker ready". Compares the CPU time with a script that only loads
// Temporal's client.
const { spawn } = require('node:child_process');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { printTable, summary } = require('./measure');
const { withServer } = require('./stack');

const ROOT = join(__dirname, '..');
const CLI = join(ROOT, 'dist', 'cli', 'main.js');
const MEMORY = join(__dirname, 'memory.js');
const CONFIG = join(__dirname, 'start-up.config.js');
/** The project that `cadre init` creates, in TypeScript with zod. Its team is named `press`. */
const PROJECT = join(ROOT, 'examples', 'first-team', 'cadre.config.ts');
const TASK = 'start-up';
const BASELINE = "import Temporal's client";
const LIST_TASKS = `
  import { CadreClient } from 'cadre/client';
  const client = await CadreClient.connect({ cadre: 'press' });
  for await (const task of client.list()) console.log(task.id);
  await client.close();`;
/** The least that `cadre list` does in the project, without Cadre. */
const LIST_WORKFLOWS = `
  import 'zod';
  import { Client, Connection } from '@temporalio/client';
  const connection = await Connection.connect({ address: process.env.TEMPORAL_ADDRESS });
  for await (const workflow of new Client({ connection }).workflow.list()) console.log(workflow.workflowId);
  await connection.close();`;

/**
 * Starts Node with `args`. Returns the time in ms until its output matches `until`, or until it ends. Also
 * returns the CPU time in ms and the peak memory in MiB of the whole process.
 */
async function start({ args, until, cwd }, environment) {
  const began = performance.now();
  const child = spawn(process.execPath, ['-r', MEMORY, ...args], {
    cwd: cwd ?? environment.CADRE_DATA,
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let text = '';
  const ended = new Promise((resolve) => child.once('close', resolve));
  const said = new Promise((resolve) => {
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        text += chunk;
        if (until?.test(text)) resolve();
      });
  });
  await Promise.race([said, ended]);
  const took = performance.now() - began;
  const found = until?.test(text) ?? true;
  if (until !== undefined) child.kill('SIGINT');
  const code = await ended;
  if (code !== 0 || !found) throw new Error(`node ${args.join(' ')} ended with ${code}:\n${text}`);
  const [, memory, cpu] = /memory=(\d+)\ncpu=(\d+)/.exec(text) ?? [];
  return { took, cpu: Number(cpu), memory: Number(memory) / 1024 };
}

function cadre(...args) {
  return { args: [CLI, ...args] };
}

/** In the repository's folder, the name `cadre` resolves to this package. */
function script(code) {
  return { args: ['--input-type=module', '--eval', code], cwd: ROOT };
}

/** Returns the measured commands by name. `id` is the id of a completed task. */
function subjects(id) {
  let runs = 0;
  return {
    [BASELINE]: () => script("import '@temporalio/client'"),
    "import zod and Temporal's client, connect and list": () => script(LIST_WORKFLOWS),
    'import cadre/client': () => script("import 'cadre/client'"),
    'import cadre/http': () => script("import 'cadre/http'"),
    'import cadre/client, connect and list': () => script(LIST_TASKS),
    'cadre --version': () => cadre('--version'),
    'cadre list, without a project': () => cadre('list', '--cadre', 'press'),
    'cadre list': () => cadre('list', '--config', PROJECT),
    'cadre show ID': () => cadre('show', id, '--config', PROJECT),
    'cadre status': () => cadre('status', '--config', PROJECT),
    'cadre log ID': () => cadre('log', id, '--config', PROJECT),
    'cadre cost': () => cadre('cost', '--config', PROJECT),
    'cadre knowledge': () => cadre('knowledge', '--config', PROJECT),
    'cadre tasks': () => cadre('tasks', '--config', PROJECT),
    'cadre worker, until it is ready': () => ({
      ...cadre('worker', '--config', CONFIG),
      until: /worker ready/,
    }),
    'cadre run of one step, with its own worker': () =>
      cadre('run', 'one-step', '--config', CONFIG, '--id', `${TASK}-${(runs += 1)}`),
  };
}

/** Runs all commands in each round, so that other work on the machine affects them equally. */
async function run({ quick }) {
  const rounds = quick ? 3 : 20;
  const folder = mkdtempSync(join(tmpdir(), 'cadre-start-up-'));
  try {
    return await withServer({}, async ({ address }) => {
      const environment = { TEMPORAL_ADDRESS: address, CADRE_DATA: folder };
      await start(
        cadre('run', 'one-step', '--config', CONFIG, '--cadre', 'press', '--id', TASK),
        environment,
      );
      const wanted = Object.entries(subjects(TASK));
      const measured = new Map(wanted.map(([name]) => [name, []]));
      // Ignore the first round, which loads the files into the disk cache.
      for (let round = 0; round <= rounds; round += 1)
        for (const [name, command] of wanted) {
          const one = await start(command(), environment);
          if (round > 0) measured.get(name).push(one);
        }
      return report(measured);
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function report(measured) {
  const rows = [['start-up', 'runs', 'min ms', 'p50 ms', 'max ms', 'CPU p50 ms', 'CPU ratio', 'peak MiB']];
  const baseline = measured.get(BASELINE);
  const results = [];
  for (const [name, runs] of measured) {
    const { min, p50, max } = summary(runs.map(({ took }) => took));
    const cpu = summary(runs.map((one) => one.cpu)).p50;
    const memory = Math.max(...runs.map((one) => one.memory));
    // Comparing within each round removes changes in the machine's speed.
    const ratio = summary(runs.map((one, round) => one.cpu / baseline[round].cpu)).p50;
    results.push({ name, runs: runs.length, min, p50, max, cpu, ratio, memory });
    rows.push([
      name,
      runs.length,
      ...[min, p50, max, cpu].map(Math.round),
      ratio.toFixed(2),
      Math.round(memory),
    ]);
  }
  printTable(rows);
  return results;
}

module.exports = { run };
