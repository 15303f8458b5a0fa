// Measures the cost of the class Saga compared with a hand-written workflow that calls the same activities,
// on one server and worker. Also measures the replay of a saga that was undone.
const { randomUUID } = require('node:crypto');
const { join } = require('node:path');
const { ApplicationFailure } = require('@temporalio/common');
const { NativeConnection } = require('@temporalio/worker');
const { z } = require('zod');
const { defineAgent } = require('../dist');
const { FileArtifactStore } = require('../dist/client');
const { taskQueue } = require('../dist/core/names');
const { FileLedger } = require('../dist/storage/file-ledger');
const { CadreWorker } = require('../dist/workers');
const { printTable, rotated, summary, time } = require('./measure');
const { withServer } = require('./stack');
const { measureUndoing } = require('./undoing');

/** An agent that returns its input and can be undone. It fails if the input is `fail`. */
const booking = defineAgent({
  name: 'booking',
  description: 'gives back what it gets',
  input: z.string(),
  output: z.string(),
  act: (value) => {
    if (value === 'fail') throw ApplicationFailure.nonRetryable('as asked');
    return value;
  },
  compensate: () => undefined,
});

const KIBIBYTE = 'x'.repeat(1024);
const STEPS = ['a', 'b', 'c'];
const declared = {
  name: 'three steps',
  steps: STEPS.map((id, at) => ({
    id,
    agent: 'booking',
    input: at === 0 ? KIBIBYTE : { $output: STEPS[at - 1] },
  })),
};

/** The workflow types. The others are compared with the first one. */
const WORKFLOWS = {
  bareOfThree: { name: 'by hand', input: KIBIBYTE },
  sagaOfThree: { name: 'class Saga', input: KIBIBYTE },
  saga: { name: 'declared saga', input: declared },
};
const TYPES = Object.keys(WORKFLOWS);

/**
 * Runs three steps with 1 KiB of data. Measures the duration of single runs, and the runs per second with
 * many in parallel.
 */
async function run({ quick }) {
  const options = quick ? { rounds: 5, count: 10, atOnce: 50 } : { rounds: 20, count: 15, atOnce: 100 };
  const { serial, rates, histories } = await withServer({}, (server) => measure(server, options));
  const rows = [
    [
      `three steps of 1 KiB, ${options.atOnce} at once`,
      'runs',
      'min ms',
      'p50 ms',
      'p99 ms',
      'max ms',
      '/ by hand',
      'a second',
      '/ by hand',
      'events',
      'history KiB',
    ],
  ];
  const results = TYPES.map((type) => ({
    type,
    runs: serial[type].length,
    ...summary(serial[type]),
    perSecond: summary(rates[type]).p50,
    ...histories[type],
  }));
  const [bare] = results;
  for (const result of results) {
    const { type, runs, min, p50, p99, max, perSecond, events, bytes } = result;
    Object.assign(result, { ratio: p50 / bare.p50, perSecondRatio: perSecond / bare.perSecond });
    rows.push([
      WORKFLOWS[type].name,
      runs,
      ...[min, p50, p99, max].map((value) => value.toFixed(1)),
      result.ratio.toFixed(2),
      perSecond.toFixed(0),
      result.perSecondRatio.toFixed(2),
      events,
      (bytes / 1024).toFixed(1),
    ]);
  }
  printTable(rows);
  const undoing = await withServer({}, (server) =>
    withWorker(server, () => measureUndoing(server.temporal, 'booking', { quick })),
  );
  return { results, undoing };
}

/** Measures the workflows in alternating order, because the speed of the machine changes. */
function measure(server, { rounds, count, atOnce }) {
  return withWorker(server, async (start) => {
    const serial = lists();
    const rates = lists();
    for (const type of TYPES) await time(async () => (await start(type)).result(), { count: 0, warmups: 20 });
    for (let round = 0; round < rounds; round += 1) {
      for (const type of rotated(TYPES, round)) {
        serial[type].push(...(await time(async () => (await start(type)).result(), { count, warmups: 1 })));
      }
      for (const type of rotated(TYPES, round)) rates[type].push(await rateOf(() => start(type), atOnce));
    }
    return { serial, rates, histories: await historiesOf(start) };
  });
}

/** Runs `work(start)` with a worker that has all workflows. `start(type)` starts a workflow. */
async function withWorker({ address, temporal, folder }, work) {
  const connection = await NativeConnection.connect({ address });
  const worker = await CadreWorker.create({
    connection,
    agents: [booking],
    artifacts: new FileArtifactStore(join(folder, 'artifacts')),
    ledger: new FileLedger(join(folder, 'ledger.db')),
    workflowsPath: require.resolve('./saga-workflows'),
  });
  const start = (type) =>
    temporal.workflow.start(type, {
      workflowId: `${type}-${randomUUID()}`,
      taskQueue: taskQueue('cadre'),
      args: [WORKFLOWS[type].input],
      workflowTaskTimeout: '3s',
    });
  try {
    return await worker.runUntil(() => work(start));
  } finally {
    await connection.close();
  }
}

async function rateOf(start, atOnce) {
  const began = performance.now();
  await Promise.all(Array.from({ length: atOnce }, async () => (await start()).result()));
  return (atOnce * 1000) / (performance.now() - began);
}

async function historiesOf(start) {
  const histories = {};
  for (const type of TYPES) {
    const handle = await start(type);
    await handle.result();
    const { historyLength: events, historySize: bytes } = await handle.describe();
    histories[type] = { events, bytes };
  }
  return histories;
}

function lists() {
  return Object.fromEntries(TYPES.map((type) => [type, []]));
}

module.exports = { run };
