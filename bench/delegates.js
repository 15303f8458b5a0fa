/**
 * A supervisor with parallel delegates: Cadre next to Temporal by hand, Temporal's plugin for the AI SDK, DBOS and
 * the AI SDK alone. peers/README.md describes the set-up. A saved run also fills the tables of docs/performance.md
 * and README.md.
 */
const { measure } = require('./delegates/measure');
const { updatePages } = require('./delegates/page');
const { SETUPS, isPeer } = require('./delegates/setups');
const { System } = require('./delegates/system');
const { tablesOf } = require('./delegates/tables');
const { startWorld } = require('./delegates/world');
const { chooseByName, printTable } = require('./measure');
const { install } = require('./peers/install');
const { versionOf } = require('./peers/programs');

const PACKAGES = ['ai', '@temporalio/ai-sdk', '@dbos-inc/dbos-sdk', '@dbos-inc/vercel-ai'];

/** With the instant model and one task at a time, there are `singleRounds` samples of `inSequence` tasks. */
const FULL = { rounds: 3, singleRounds: 5, warmUps: 30, inSequence: 8, atOnce: 20, wide: 40 };
const QUICK = { rounds: 1, singleRounds: 1, warmUps: 2, inSequence: 2, atOnce: 3, wide: 8 };

async function run({ quick, systems: names }) {
  const sizes = quick ? QUICK : FULL;
  const chosen = chooseByName(SETUPS, names);
  const hasPeers = chosen.some(isPeer);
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

function listVersions(systems, hasPeers) {
  const { postgres, temporal } = Object.assign({}, ...systems.map(({ servers }) => servers));
  return [
    `Node ${process.versions.node}`,
    ...(postgres ? [`PostgreSQL ${postgres.version}`] : []),
    ...(temporal ? [`Temporal server ${temporal.version}`] : []),
    ...(hasPeers ? PACKAGES.map((name) => `${name} ${versionOf('delegates', name)}`) : []),
  ];
}

module.exports = { publish: updatePages, run };
