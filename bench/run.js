// Measures tasks with `run`: their latency next to the class Saga and a hand-written workflow, and how time
// and history grow with the number of calls.
const { randomUUID } = require('node:crypto');
const { join } = require('node:path');
const { NativeConnection } = require('@temporalio/worker');
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam } = require('../dist');
const { CadreClient, FileArtifactStore } = require('../dist/client');
const { taskQueue } = require('../dist/core/naming/names');
const { FileLedger } = require('../dist/storage/ledger/file-ledger');
const { CadreWorker } = require('../dist/workers');
const { printTable, rotated, summary, time } = require('./measure');
const { withServer } = require('./stack');

const FULL = { rounds: 20, count: 15, warmups: 50, sizes: [100, 300, 1000] };
const QUICK = { rounds: 3, count: 5, warmups: 5, sizes: [30, 100] };
const KIBIBYTE = 'x'.repeat(1024);

/** The agent that the workflows of saga-workflows.js call. */
const booking = defineAgent({
  name: 'booking',
  description: 'Returns its input',
  input: z.string(),
  output: z.string(),
  act: (value) => value,
  compensate: () => undefined,
});

const three = defineTask({
  name: 'three',
  description: 'Passes a value through three calls',
  input: z.string(),
  run: async (value, { call }) => call(booking, await call(booking, await call(booking, value))),
});

const many = defineTask({
  name: 'many',
  description: 'Makes calls with different inputs of 10 KiB',
  input: z.object({ calls: z.number(), parallel: z.boolean() }),
  async run({ calls, parallel }, { call }) {
    const book = (index) => call(booking, `${parallel} ${calls} ${index}`.padEnd(10 * 1024));
    const indexes = Array.from({ length: calls }, (_, index) => index);
    if (parallel) await Promise.all(indexes.map(book));
    else for (const index of indexes) await book(index);
  },
});

function run({ quick }) {
  const options = quick ? QUICK : FULL;
  return withServer({}, (server) =>
    withWorker(server, { cadre: 'plain' }, (client) =>
      withWorker(
        server,
        { cadre: 'own', workflowsPath: require.resolve('./saga-workflows') },
        async (own) => ({
          latency: await measureLatency(client, own, options),
          growth: await measureGrowth(client, options),
        }),
      ),
    ),
  );
}

/** Runs `work(client)` with a worker of the team `options.cadre`. */
async function withWorker({ address, temporal, folder }, options, work) {
  const connection = await NativeConnection.connect({ address });
  try {
    const artifacts = new FileArtifactStore(join(folder, 'artifacts'));
    const worker = await CadreWorker.create({
      ...defineTeam({ agents: [booking], tasks: [three, many] }),
      ...options,
      connection,
      artifacts,
      ledger: new FileLedger(join(folder, `${options.cadre}.db`)),
    });
    return await worker.runUntil(() => work(new CadreClient(temporal, { cadre: options.cadre, artifacts })));
  } finally {
    await connection.close();
  }
}

/**
 * The contenders take turns, because the speed of the machine changes. `own` is the client of a team with workflow
 * code. There, a start by name first looks up whether the task is a workflow.
 */
async function measureLatency(client, own, { rounds, count, warmups }) {
  const startWorkflow = (type) =>
    client.temporal.workflow.start(type, {
      workflowId: randomUUID(),
      taskQueue: taskQueue(own.cadre),
      args: [KIBIBYTE],
      workflowTaskTimeout: '3s',
    });
  const contenders = [
    { name: 'by hand', start: () => startWorkflow('bareOfThree'), times: [] },
    { name: 'Saga', start: () => startWorkflow('sagaOfThree'), times: [] },
    { name: 'run', start: () => client.start('three', KIBIBYTE), times: [] },
    { name: 'run, in a team with workflow code', start: () => own.start('three', KIBIBYTE), times: [] },
  ];
  const execute = (start) => async () => (await start()).result();
  for (const { start } of contenders) await time(execute(start), { count: 0, warmups });
  for (let round = 0; round < rounds; round += 1) {
    for (const { start, times } of rotated(contenders, round))
      times.push(...(await time(execute(start), { count, warmups: 1 })));
  }
  const results = [];
  for (const { name, start, times } of contenders) {
    const handle = await start();
    await handle.result();
    const history = await historyOf(client, handle.workflowId ?? handle.id);
    results.push({ name, runs: times.length, ...summary(times), ...history });
  }
  const [byHand, saga] = results;
  printTable([
    ['three steps of 1 KiB', 'runs', 'p50 ms', 'p99 ms', '/ by hand', '/ Saga', 'events', 'history KiB'],
    ...results.map(({ name, runs, p50, p99, events, bytes }) => [
      name,
      runs,
      p50.toFixed(1),
      p99.toFixed(1),
      (p50 / byHand.p50).toFixed(2),
      (p50 / saga.p50).toFixed(2),
      events,
      (bytes / 1024).toFixed(1),
    ]),
  ]);
  return results;
}

async function measureGrowth(client, { sizes }) {
  const results = [];
  for (const parallel of [false, true]) {
    for (const calls of sizes) {
      const began = performance.now();
      const task = await client.start('many', { calls, parallel });
      await task.result();
      const milliseconds = performance.now() - began;
      results.push({ calls, parallel, milliseconds, ...(await historyOf(client, task.id)) });
    }
  }
  printTable([
    ['calls of 10 KiB', 'seconds', 'ms per call', 'events per call', 'history KiB per call', 'workflow runs'],
    ...results.map(({ calls, parallel, milliseconds, events, bytes, workflowRuns }) => [
      `${calls}, ${parallel ? 'in parallel' : 'in sequence'}`,
      (milliseconds / 1000).toFixed(1),
      (milliseconds / calls).toFixed(1),
      (events / calls).toFixed(1),
      (bytes / calls / 1024).toFixed(1),
      workflowRuns,
    ]),
  ]);
  return results;
}

/** Returns the size of a workflow's history, including the runs before each continue-as-new. */
async function historyOf({ temporal }, workflowId) {
  const total = { events: 0, bytes: 0, workflowRuns: 0 };
  let runId;
  do {
    const handle = temporal.workflow.getHandle(workflowId, runId);
    const { historyLength, historySize } = await handle.describe();
    total.events += historyLength;
    total.bytes += historySize;
    total.workflowRuns += 1;
    const { events } = await handle.fetchHistory();
    runId = events[0].workflowExecutionStartedEventAttributes.continuedExecutionRunId;
  } while (runId);
  return total;
}

module.exports = { run };
