// Measures how many chats one `cadre worker` keeps open with its default settings, next to the AI SDK alone, and how
// two such workers share a batch.
const { fork, spawn } = require('node:child_process');
const { once } = require('node:events');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { CadreClient, FileArtifactStore } = require('../dist/client');
const { printTable } = require('./measure');
const { startHoldingModel } = require('./open-chats/model');
const { cpuBetween, usage } = require('./peers/accounting');
const { mapConcurrently, rowsOf } = require('./peers/work');
const { startModel } = require('./real-work/model');
const { withServer } = require('./stack');

const CLI = join(__dirname, '..', 'dist', 'cli', 'main.js');
const CONFIG = join(__dirname, 'open-chats', 'cadre.config.js');
/** Number of requests that the client has open while it starts the chats. */
const SENDS_AT_ONCE = 20;

async function run({ quick }) {
  const count = quick ? 200 : 1000;
  const chats = [
    await measureChats('AI SDK alone', count, withAiSdk),
    await measureChats('Cadre', count, withCadre),
  ];
  printTable([
    [
      `${count} chats`,
      'most calls open',
      's until then',
      'repeated calls',
      'CPU ms per chat: worker',
      'CPU ms per chat: server',
      'worker: peak MiB',
    ],
    ...chats.map(({ name, mostOpen, seconds, repeated, cpu, memory }) => [
      name,
      mostOpen,
      Math.round(seconds),
      repeated,
      Math.round(cpu.worker),
      cpu.server === undefined ? '-' : Math.round(cpu.server),
      Math.round(memory),
    ]),
  ]);
  const rows = quick ? 2000 : 6000;
  const shares = await measureShares(rows);
  printTable([
    [`batch of ${rows} rows`, '% of the rows', '% of the CPU time'],
    ...shares.map((share, at) => [`worker ${at + 1}`, Math.round(share.rows), Math.round(share.cpu)]),
  ]);
  return { chats, shares };
}

/** `withSystem(url, work)` calls `work(chat, pids)`. `chat(prompts)` resolves to the number of answers. */
async function measureChats(name, count, withSystem) {
  const model = await startHoldingModel(count);
  const prompts = Array.from({ length: count }, (_, at) => `Where is order ${at}?`);
  return withSystem(model.url, async (chat, pids) => {
    await chat(['Warm up']);
    const [before, began] = [usage(pids), performance.now()];
    const answers = await chat(prompts);
    if (answers !== count) throw new Error(`${name} answered ${answers} of ${count} chats`);
    const after = usage(pids);
    const { calls, mostOpen, mostOpenAt } = model.seen;
    const perChat = Object.entries(cpuBetween(before, after)).map(([role, time]) => [role, time / count]);
    return {
      name,
      mostOpen,
      seconds: (mostOpenAt - began) / 1000,
      repeated: calls - count,
      cpu: Object.fromEntries(perChat),
      memory: after.memory.worker / 1024,
    };
  }).finally(() => model.close());
}

async function withAiSdk(url, work) {
  const env = { ...process.env, CADRE_MODEL_URL: url };
  const child = fork(join(__dirname, 'open-chats', 'ai-sdk.js'), { env });
  const ended = once(child, 'exit').then(() => [0]);
  const chat = async (prompts) => {
    child.send({ prompts });
    return (await Promise.race([once(child, 'message'), ended]))[0];
  };
  return work(chat, { worker: [child.pid] }).finally(() => child.kill());
}

function withCadre(url, work) {
  return withWorkers(1, url, (client, pids) => {
    const send = (prompt) => client.thread(prompt.replaceAll(/\W/g, ''), { agent: 'support' }).send(prompt);
    const chat = async (prompts) => {
      const turns = await mapConcurrently(prompts, SENDS_AT_ONCE, send);
      const answers = await mapConcurrently(turns, SENDS_AT_ONCE, (turn) => turn.result());
      return answers.filter((answer) => answer.startsWith('word')).length;
    };
    return work(chat, pids);
  });
}

/** Returns the percentage of the rows and of the CPU time that each of two workers gets. */
async function measureShares(count) {
  const model = await startModel();
  return withWorkers(2, model.url, async (client, { worker: pids }) => {
    const roles = Object.fromEntries(pids.map((pid) => [pid, [pid]]));
    const before = usage(roles);
    const signers = [];
    for await (const result of await client.batch({ task: 'classify', rows: rowsOf(count), atOnce: 100 })) {
      if (result.kind !== 'completed') throw new Error(`Row ${result.row} is ${result.kind}`);
      signers.push(result.output);
    }
    const cpu = cpuBetween(before, usage(roles));
    const total = pids.reduce((sum, pid) => sum + cpu[pid], 0);
    return pids.map((pid) => ({
      rows: (100 * signers.filter((signer) => signer === pid).length) / count,
      cpu: (100 * cpu[pid]) / total,
    }));
  }).finally(() => model.close());
}

/** Runs `work(client, pids)` with a new server and `count` workers, which start one after the other. */
function withWorkers(count, url, work) {
  return withServer({}, async ({ address, temporal, folder, pid }) => {
    const artifacts = join(folder, 'artifacts');
    const env = { ...process.env, CADRE_MODEL_URL: url, CADRE_DATA: folder, CADRE_ARTIFACTS: artifacts };
    const workers = [];
    try {
      while (workers.length < count) {
        const args = [CLI, 'worker', '--config', CONFIG, '--address', address];
        const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'ignore', 'inherit'] });
        workers.push({ child, ended: once(child, 'exit') });
        await waitForPolls(temporal, child);
      }
      const client = new CadreClient(temporal, { artifacts: new FileArtifactStore(artifacts) });
      return await work(client, { worker: workers.map(({ child }) => child.pid), server: [pid] });
    } finally {
      for (const { child } of workers) child.kill();
      await Promise.all(workers.map(({ ended }) => ended));
    }
  });
}

/** Waits until the worker in the process `child` polls for activities. */
async function waitForPolls({ workflowService }, child) {
  const request = { namespace: 'default', taskQueue: { name: 'cadre' }, taskQueueType: 2 };
  while (child.exitCode === null) {
    const { pollers } = await workflowService.describeTaskQueue(request);
    if (pollers.some(({ identity }) => identity.startsWith(`${child.pid}@`))) return;
    await delay(100);
  }
  throw new Error('A worker ended before it was ready');
}

module.exports = { run };
