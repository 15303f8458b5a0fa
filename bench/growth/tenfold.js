/** Measures the cost of ten times the work. It should be at most twelve times as high. */
const { printTable } = require('../measure');
const { cpuBetween } = require('../peers/accounting');

const MB = 1e6;
const HISTORY = 'history MB';
const CPU = 'worker CPU s';

/** `run` returns the id of its task, if the history is measured. */
const WORKS = [
  { name: 'calls of a lead in code', size: 30, figures: [HISTORY, CPU], run: runLead(false) },
  { name: 'the same with knowledge', size: 30, figures: [HISTORY, CPU], run: runLead(true) },
  {
    name: 'equal tasks',
    size: 10,
    figures: ['records listed'],
    async run(client, size) {
      for (let order = 0; order < size; order += 1) await runTask(client, 'refund', order);
    },
  },
  {
    name: 'calls of an imitated model, of 200 KB',
    size: 10,
    figures: ['MB kept afterwards'],
    run: (client, size) => runTask(client, 'read', size),
  },
  {
    name: 'pictures of 500 KB in a step',
    size: 10,
    figures: ['MB sent to the model', CPU, 'MB kept at the last request'],
    run: (client, size) => runTask(client, 'look', size),
  },
];

function runLead(knows) {
  return (client, calls) => runTask(client, 'lead', { calls, knows });
}

async function runTask(client, name, input) {
  const task = await client.start(name, input);
  await task.result();
  return task.id;
}

/** `cadre`: a server and a worker with the team of `tenfold-team.js`. */
async function measureTenfold(cadre) {
  const rows = [];
  for (const work of WORKS) {
    console.error(`  ${work.name}`);
    // Warms the worker up.
    await work.run(cadre.client, work.size);
    const small = await measureWork(cadre, work, work.size);
    const large = await measureWork(cadre, work, 10 * work.size);
    for (const figure of work.figures)
      rows.push({ work: work.name, size: work.size, figure, small: small[figure], large: large[figure] });
  }
  console.log("\nAgainst ten times the work. The worker's CPU includes that of its scripted model:\n");
  printTable([
    ['work', 'sizes', 'figure', 'small', 'large', 'factor'],
    ...rows.map(({ work, size, figure, small, large }) => [
      work,
      `${size}, ${10 * size}`,
      figure,
      small.toFixed(2),
      large.toFixed(2),
      small > 0 && large > 0 ? (large / small).toFixed(1) : '',
    ]),
  ]);
  return rows;
}

async function measureWork(cadre, work, size) {
  const { client } = cadre;
  const probe = async () => (await client.start('probe', null)).result();
  const before = await probe();
  const used = cadre.usage();
  const id = await work.run(client, size);
  const cpu = cpuBetween(used, cadre.usage());
  const after = await probe();
  return {
    [HISTORY]: work.figures.includes(HISTORY) ? (await sumHistories(client, id)) / MB : undefined,
    [CPU]: cpu.worker / 1000,
    'records listed': after.listed - before.listed,
    'MB kept afterwards': (after.retainedNow - before.retainedNow) / MB,
    'MB sent to the model': (after.sent - before.sent) / MB,
    'MB kept at the last request': (after.retained - before.retainedNow) / MB,
  };
}

/** Returns the bytes of all runs of a task, which may have continued as new. */
async function sumHistories({ temporal }, id) {
  let bytes = 0;
  let runId;
  do {
    const handle = temporal.workflow.getHandle(id, runId);
    bytes += (await handle.describe()).historySize;
    const [first] = (await handle.fetchHistory()).events;
    runId = first.workflowExecutionStartedEventAttributes.continuedExecutionRunId;
  } while (runId);
  return bytes;
}

module.exports = { measureTenfold };
