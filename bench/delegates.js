/**
 * A supervisor with parallel delegates: Cadre next to Temporal's plugin for the AI SDK, DBOS and the AI SDK alone.
 * peers/README.md describes the set-up. A saved run also fills the tables of docs/performance.md.
 */
const { join } = require('node:path');
const { updatePage } = require('./delegates/page');
const { System } = require('./delegates/system');
const { tablesOf } = require('./delegates/tables');
const { startWorld } = require('./delegates/world');
const { chooseByName, printTable, rotated } = require('./measure');
const { install } = require('./peers/install');
const { versionOf } = require('./peers/programs');
const { mapConcurrently } = require('./peers/work');

const CLI = join(__dirname, '..', 'dist', 'cli', 'main.js');
const OWN = join(__dirname, 'delegates');
const PEERS = join(__dirname, 'peers', 'delegates');
const PACKAGES = ['ai', '@temporalio/ai-sdk', '@dbos-inc/dbos-sdk', '@dbos-inc/vercel-ai'];
const PEERS_NODE_MINIMUM = 22;

const SYSTEMS = [
  {
    name: 'cadre',
    title: 'Cadre',
    app: join(OWN, 'cadre-app.js'),
    worker: [CLI, 'worker', '--config', join(OWN, 'cadre.config.js')],
    hasDatabase: true,
  },
  {
    name: 'plugin',
    title: "Temporal's plugin",
    app: join(PEERS, 'plugin-app.js'),
    worker: [join(PEERS, 'plugin-worker.js')],
  },
  { name: 'dbos', title: 'DBOS', app: join(PEERS, 'dbos.js'), hasDatabase: true },
  { name: 'ai-sdk', title: 'AI SDK alone', app: join(PEERS, 'ai-sdk.js') },
];

/** `inSequence` is the number of tasks in a sample with one task at a time. */
const FULL = { rounds: 3, warmUps: 30, inSequence: 5, atOnce: 20, wide: 40 };
const QUICK = { rounds: 1, warmUps: 2, inSequence: 2, atOnce: 3, wide: 8 };
const INSTANT = { delegates: 4, latency: 0 };
const SLOW = { delegates: 4, latency: 1000 };

function listLoads({ inSequence, atOnce, wide }) {
  return {
    one: { task: INSTANT, count: inSequence, atOnce: 1 },
    many: { task: INSTANT, count: atOnce, atOnce },
    wide: { task: { ...INSTANT, delegates: wide }, count: 1, atOnce: 1 },
    slowOne: { task: SLOW, count: 1, atOnce: 1 },
    slowMany: { task: SLOW, count: atOnce, atOnce },
  };
}

async function run({ quick, systems: names }) {
  const sizes = quick ? QUICK : FULL;
  const chosen = chooseByName(SYSTEMS, names);
  const hasPeers = chosen.some(({ name }) => name !== 'cadre');
  if (hasPeers && Number.parseInt(process.versions.node, 10) < PEERS_NODE_MINIMUM)
    throw new Error(
      `The peers need Node ${PEERS_NODE_MINIMUM} or newer, but this is ${process.version}. Use a newer Node, or pass --systems cadre.`,
    );
  if (hasPeers) await install('delegates');
  const world = await startWorld();
  const systems = chosen.map((setup) => new System(setup, world));
  try {
    const measured = await measure(systems, sizes);
    const results = { sizes, versions: listVersions(systems, hasPeers), systems: measured };
    for (const table of Object.values(tablesOf(results))) {
      console.log();
      printTable(table);
    }
    return results;
  } finally {
    await Promise.all(systems.map((system) => system.stop()));
    world.close();
  }
}

/** The systems take turns in each part, so that a change of the machine's speed affects all. */
async function measure(systems, sizes) {
  const began = performance.now();
  const report = (part) => console.error(`  ${Math.round((performance.now() - began) / 1000)} s: ${part}`);
  const figures = new Map();
  for (const system of systems) {
    const { name, title } = system.setup;
    figures.set(system, { name, title });
    await system.start();
    await runLoad(system, { task: INSTANT, count: sizes.warmUps, atOnce: 5 });
    await system.waitForMetrics();
    report(`warmed up ${title}`);
  }
  for (let round = 0; round < sizes.rounds; round += 1) {
    for (const [name, load] of Object.entries(listLoads(sizes))) {
      for (const [system, found] of rotated([...figures], round)) {
        found[name] ??= [];
        found[name].push(await system.measure(() => runLoad(system, load)));
      }
    }
    report(`round ${round + 1}`);
  }
  for (const [system, found] of figures) if (system.isDurable) found.recovery = await measureRecovery(system);
  report('kills');
  return [...figures.values()];
}

function runLoad(system, { task, count, atOnce }) {
  return mapConcurrently(Array.from({ length: count }), atOnce, () => system.runTask(task));
}

/** Returns the time in ms from a kill, after the writes of all delegates, to the result of the task. */
async function measureRecovery(system) {
  let onReporting;
  const reporting = new Promise((resolve) => (onReporting = resolve));
  const running = system.runTask({ ...SLOW, onReporting });
  await Promise.race([reporting, running]);
  const killedAt = performance.now();
  await Promise.all([system.killAndRestart(), running]);
  return performance.now() - killedAt;
}

function listVersions(systems, hasPeers) {
  const { postgres, temporal } = Object.assign({}, ...systems.map(({ servers }) => servers));
  return [
    `Node ${process.versions.node}`,
    ...(postgres ? [`PostgreSQL ${postgres.version}`] : []),
    ...(temporal ? [`Temporal server ${temporal.version}`] : []),
    ...(hasPeers ? PACKAGES.map((name) => `${name} ${versionOf('delegates', name)}`) : []),
  ];
}

module.exports = { publish: updatePage, run };
