/**
 * Measures if a task becomes more expensive with the number of earlier tasks, registered agents, steps or
 * history events, and what ten times the work costs. Each benchmark has its own server, with data on disk, and one worker process. This process
 * is the client.
 */
const { mkdtempSync, rmSync, statSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { CadreClient, FileArtifactStore, connect } = require('../dist/client');
const { readHistory } = require('../dist/client/event-log/history-reader');
const { agentId, breakerId } = require('../dist/core/naming/names');
const { measureTenfold } = require('./growth/tenfold');
const { printTable, summary } = require('./measure');
const { cpuBetween, usage } = require('./peers/accounting');
const { Workers, startServer } = require('./peers/children');

const FULL = {
  marks: [10, 100, 1000, 3000, 10_000],
  sample: 40,
  agents: [1, 10, 50],
  steps: { 1: 40, 10: 20, 100: 8 },
  row: 1000,
};
const QUICK = {
  marks: [10, 100, 300],
  sample: 12,
  agents: [1, 50],
  steps: { 1: 10, 10: 5, 100: 2 },
  row: 300,
};
/** Number of parallel tasks between two marks. */
const FILLERS = 20;
/** Time in ms for the server to write its visibility data after many tasks. Measurements start after that. */
const SETTLING = 15_000;
/** Number of turns for the runs of each table row. */
const TURNS = 4;
/** Time in ms for the server to finish its background work after a turn. */
const TURN_END = 1000;
/** Number of table rows for the steps of the long task. */
const WINDOWS = 5;

const TIMES = ['runs', 'min ms', 'p50 ms', 'p99 ms', 'max ms'];
const CPU = ['CPU ms a task: server', 'worker', 'client'];

/** The keys are the names in the JSON. The benchmarks run in this order. */
async function run({ quick }) {
  const counts = quick ? QUICK : FULL;
  return {
    tasks: await measureTasks(counts),
    agents: await measureAgents(counts),
    history: await measureHistory(counts),
    tenfold: await withCadre({ worker: './growth/tenfold-worker' }, measureTenfold),
  };
}

/**
 * Measures two workloads after different numbers of earlier tasks: a task of three steps, and a task whose
 * agent has a breaker and remembers the task. Alternates with a nearly unused server, because the speed of
 * the machine changes during the benchmark.
 */
async function measureTasks({ marks, sample }) {
  console.error(`  tasks: up to ${marks.at(-1)}`);
  const works = {
    'three steps': (client) => client.start('sequence', 3),
    'task that is remembered': (client) => client.start('think', 'a'),
  };
  const measureMarks = async (cadre, fresh) => {
    const rows = [];
    const empty = cadre.diskBytes();
    let done = 0;
    for (const mark of marks) {
      const missing = Math.max(0, mark - done - sample);
      await fill(missing, () => works['task that is remembered'](cadre.client));
      done += missing;
      await delay(SETTLING);
      for (const [work, start] of Object.entries(works)) {
        const before = await servicesOf(cadre.client);
        const [measured, besides] = await inTurns([cadre, fresh], sample, start);
        const after = await servicesOf(cadre.client);
        rows.push({
          before: done,
          work,
          ...measured,
          fresh: besides,
          services: growth(before, after, measured.runs),
          disk: (cadre.diskBytes() - empty) / (done + measured.runs),
        });
        done += measured.runs;
      }
    }
    return rows;
  };
  const results = await withCadre({ agents: 1 }, (cadre) =>
    withCadre({ agents: 1 }, (fresh) => measureMarks(cadre, fresh)),
  );
  console.log(
    '\nAgainst the tasks that were done before; in brackets, in turns with it, a server that has just begun:\n',
  );
  const pair = (of, from) => (value) => `${of(value).toFixed(from)} (${of(value.fresh).toFixed(from)})`;
  printTable([
    [
      'work',
      'tasks before',
      'runs',
      'min ms',
      'p50 ms',
      'max ms',
      'CPU ms a task: server',
      'worker',
      'peak MiB: server',
      'worker',
      'KiB on disk a task',
    ],
    ...results.map((row) => [
      row.work,
      row.before,
      row.runs,
      ...['min', 'p50', 'max'].map((which) => pair((side) => side[which], 0)(row)),
      ...['server', 'worker'].map((role) => pair((side) => side.cpu[role], 1)(row)),
      ...['server', 'worker'].map((role) => (row.memory[role] / 1024).toFixed(0)),
      (row.disk / 1024).toFixed(1),
    ]),
  ]);
  console.log("\nWhat a task writes into others' histories:\n");
  const of = (services) =>
    ['remember', 'gossip', 'agent', 'breaker'].map((what) => services[what].toFixed(2));
  printTable([
    ['work', 'tasks before', 'remember signals', 'gossip signals', 'events of agents', 'breakers'],
    ...results.map(({ work, before, services }) => [work, before, ...of(services)]),
  ]);
  return results;
}

/**
 * Measures tasks with parallel steps, for different numbers of steps and registered agents. The agents take
 * turns with the steps.
 */
async function measureAgents({ agents, steps }) {
  const results = [];
  for (const count of agents) {
    console.error(`  ${count} agent(s)`);
    results.push(
      ...(await withCadre({ agents: count }, async (cadre) => {
        const rows = [];
        for (const [size, runs] of Object.entries(steps)) {
          const measured = await cadre.measure(runs, () => cadre.client.start('parallel', Number(size)));
          rows.push({ agents: count, steps: Number(size), ...measured });
        }
        return rows;
      })),
    );
  }
  console.log('\nAgainst the agents that are registered, and the steps side by side:\n');
  printTable([
    ['agents', 'steps', ...TIMES, 'p50 ms a step', ...CPU, 'events'],
    ...results.map((row) => [
      row.agents,
      row.steps,
      row.runs,
      ...timeCells(row),
      (row.p50 / row.steps).toFixed(1),
      ...cpuCells(row.cpu),
      row.history.events,
    ]),
  ]);
  return results;
}

/**
 * Measures one task with many sequential steps, to show if a step becomes more expensive as the history
 * grows.
 */
async function measureHistory({ row }) {
  console.error(`  a row of ${row} steps`);
  const results = await withCadre({ agents: 1 }, async (cadre) => {
    const task = await cadre.client.start('sequence', row);
    const window = Math.floor(row / WINDOWS);
    const rows = [];
    let used = cadre.usage();
    let [steps, began] = [0, performance.now()];
    for await (const event of task.events({ follow: true })) {
      if (event.type !== 'stepCompleted' || ++steps % window !== 0) continue;
      const [now, next] = [performance.now(), cadre.usage()];
      const { server, worker } = cpuBetween(used, next);
      const cpu = { server: server / window, worker: worker / window };
      rows.push({ from: steps - window + 1, to: steps, milliseconds: (now - began) / window, cpu });
      [used, began] = [next, now];
    }
    await task.result();
    return rows;
  });
  console.log('\nOne task with steps in a row, against its own history:\n');
  printTable([
    ['steps', 'ms a step', 'CPU ms a step: server', 'worker'],
    ...results.map(({ from, to, milliseconds, cpu }) => [
      `${from} to ${to}`,
      milliseconds.toFixed(1),
      cpu.server.toFixed(1),
      cpu.worker.toFixed(1),
    ]),
  ]);
  return results;
}

/**
 * Starts a server and a worker with the given number of agents, warms them up, runs `work(cadre)` and stops
 * everything. Another `worker` has its own agents, which `work` warms up.
 */
async function withCadre({ agents, worker = './growth/worker' }, work) {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-growth-'));
  const server = await startServer({ folder });
  const { address } = server;
  const workers = new Workers(require.resolve(worker), { address, agents }, { CADRE_DATA: folder });
  const temporal = await connect({ address, namespace: 'default', configured: true }, 20_000);
  try {
    await workers.add();
    const client = new CadreClient(temporal, { artifacts: new FileArtifactStore(join(folder, 'artifacts')) });
    const cadre = new Cadre({ client, server, workers, folder });
    if (agents !== undefined) await cadre.measure(10, () => client.start('parallel', 1));
    return await work(cadre);
  } finally {
    await workers.stop();
    await temporal.connection.close();
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

class Cadre {
  constructor(parts) {
    Object.assign(this, parts);
  }

  /**
   * Runs `runs` tasks one at a time. Returns their times, CPU ms per task, peak memory in KiB, and the size
   * of the last history.
   */
  async measure(runs, start) {
    const turn = await this.turn(runs, start);
    return resultOf([turn]);
  }

  /** Like `measure`, but returns the figures of one turn. `settle`: ms to wait at the end. */
  async turn(runs, start, settle = 0) {
    const before = this.usage();
    const times = [];
    let task;
    for (let at = 0; at < runs; at += 1) {
      const began = performance.now();
      task = await start();
      await task.result();
      times.push(performance.now() - began);
    }
    await delay(settle);
    const after = this.usage();
    const { history } = await task.describe();
    return { times, cpu: cpuBetween(before, after), memory: after.memory, history };
  }

  usage() {
    return usage({ server: [this.server.pid], worker: this.workers.pids, client: [process.pid] });
  }

  diskBytes() {
    const sizeOf = (name) => statSync(join(this.folder, name), { throwIfNoEntry: false })?.size ?? 0;
    return sizeOf('temporal.db') + sizeOf('temporal.db-wal');
  }
}

/**
 * Runs `runs` tasks with `start(client)` on each of `cadres`, in alternating turns. Returns the result of
 * `measure` for each.
 */
async function inTurns(cadres, runs, start) {
  const turns = cadres.map(() => []);
  for (let turn = 0; turn < TURNS; turn += 1) {
    const order = [...cadres.keys()];
    for (const at of turn % 2 === 0 ? order : order.toReversed()) {
      const { client } = cadres[at];
      turns[at].push(await cadres[at].turn(Math.ceil(runs / TURNS), () => start(client), TURN_END));
    }
  }
  return turns.map(resultOf);
}

/** Combines the figures of several turns. */
function resultOf(turns) {
  const times = turns.flatMap((turn) => turn.times);
  const { memory, history } = turns.at(-1);
  const cpu = {};
  for (const turn of turns)
    for (const [role, spent] of Object.entries(turn.cpu)) cpu[role] = (cpu[role] ?? 0) + spent / times.length;
  return { runs: times.length, ...summary(times), cpu, memory, history };
}

/** Counts the events of the workflows that all tasks share, and the signals that agents received. */
async function servicesOf(client) {
  const { temporal, cadre } = client;
  const ids = {
    agent: agentId(cadre, 'thinker'),
    breaker: breakerId(cadre, 'thinker'),
  };
  const counts = { remember: 0, gossip: 0, agent: 0, breaker: 0 };
  for (const [service, id] of Object.entries(ids)) {
    for await (const { event } of eventsOf(temporal, id)) {
      counts[service] += 1;
      const signal = event.workflowExecutionSignaledEventAttributes?.signalName;
      if (service === 'agent' && signal !== undefined) counts[signal] += 1;
    }
  }
  return counts;
}

/** Returns nothing if the workflow does not exist yet. */
async function* eventsOf(temporal, id) {
  try {
    yield* readHistory(temporal, id);
  } catch (error) {
    if (error.name !== 'WorkflowNotFoundError') throw error;
  }
}

function growth(before, after, tasks) {
  return Object.fromEntries(Object.keys(after).map((what) => [what, (after[what] - before[what]) / tasks]));
}

async function fill(count, start) {
  let next = 0;
  const loop = async () => {
    while (next++ < count) await (await start()).result();
  };
  await Promise.all(Array.from({ length: FILLERS }, loop));
}

function timeCells({ min, p50, p99, max }) {
  return [min, p50, p99, max].map((value) => value.toFixed(1));
}

function cpuCells(cpu) {
  return ['server', 'worker', 'client'].map((role) => cpu[role].toFixed(1));
}

module.exports = { run };
