/**
 * A supervisor with parallel delegates: Cadre next to Temporal by hand, Temporal's plugin for the AI SDK, DBOS and
 * the AI SDK alone. peers/README.md describes the set-up. A saved run also fills the tables of docs/performance.md
 * and README.md.
 */
const { trackAttempts } = require('./delegates/attempts');
const { measureBills } = require('./delegates/bill/measure');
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

/**
 * With the instant model and one task at a time, there are `singleRounds` samples of `inSequence` tasks.
 * `turns` and `rows` are the sizes of two workloads of the model's bill.
 */
const FULL = {
  rounds: 3,
  singleRounds: 5,
  warmUps: 30,
  inSequence: 8,
  atOnce: 20,
  wide: 40,
  turns: 20,
  rows: 200,
};
const QUICK = {
  rounds: 1,
  singleRounds: 1,
  warmUps: 2,
  inSequence: 2,
  atOnce: 3,
  wide: 8,
  turns: 3,
  rows: 30,
};

async function run({ quick, systems: names }) {
  const sizes = quick ? QUICK : FULL;
  const chosen = chooseByName(SETUPS, names);
  if (chosen.some(isPeer)) await install('delegates');
  const began = performance.now();
  const report = (part) => console.error(`  ${Math.round((performance.now() - began) / 1000)} s: ${part}`);
  const { attempt, failures } = trackAttempts();
  const world = await startWorld();
  try {
    const context = { world, sizes, attempt, report };
    const { versions, measured } = await measureTeam(chosen, context);
    const bills = await measureBills(
      chosen.filter(({ bill }) => bill),
      context,
    );
    report("the model's bill");
    const systems = measured.map((system) => ({
      ...system,
      ...(system.name in bills && { bills: bills[system.name] }),
    }));
    const results = { sizes, versions, systems, failures };
    for (const table of Object.values(tablesOf(results))) {
      console.log();
      printTable(table);
    }
    return results;
  } finally {
    world.close();
  }
}

async function measureTeam(setups, context) {
  const systems = setups.map((setup) => new System(setup, context.world));
  try {
    const measured = await measure(systems, context);
    return { versions: listVersions(systems, setups.some(isPeer)), measured };
  } finally {
    await context.attempt('stopping the systems', () => Promise.all(systems.map((system) => system.stop())));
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
