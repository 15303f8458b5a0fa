/**
 * The headline benchmark: lists with a model call per row, and short tasks, on Cadre and on other systems.
 * peers/README.md describes the set-up. A saved run also fills the tables of docs/performance.md.
 */
const { printTable } = require('./measure');
const { install } = require('./peers/install');
const { withSystems } = require('./peers/system');
const { countBilledActions } = require('./real-work/billed');
const { withBucket } = require('./real-work/bucket');
const { measureBucket, measureLists } = require('./real-work/lists');
const { startModel } = require('./real-work/model');
const { updatePage } = require('./real-work/page');
const { tablesOf } = require('./real-work/tables');
const { measureTasks } = require('./real-work/tasks');

const FULL = {
  lists: { rows: 2000, warmups: 2000, rounds: 5 },
  tasks: { warmups: 60, rounds: 3, serial: 20, burst: 60 },
  defaults: { warmups: 20, rounds: 1, serial: 10, burst: 60, only: ['three'] },
};
const QUICK = {
  lists: { rows: 500, warmups: 40, rounds: 1, firstWayOnly: true },
  tasks: { warmups: 5, rounds: 1, serial: 5, burst: 20 },
};

async function run({ quick }) {
  const sizes = quick ? QUICK : FULL;
  const began = performance.now();
  const say = (part) => console.error(`  ${Math.round((performance.now() - began) / 1000)} s: ${part}`);
  const provider = await startModel();
  try {
    const systems = await prepareSystems(provider);
    // A quick run counts the billed actions in the background. A full run counts them next to its last part.
    const [measured, early] = await together(
      measure(systems, provider, sizes, say),
      quick ? countBilledActions({ firstOnly: true }) : undefined,
    );
    if (!quick) say("tasks with Temporal's default settings, and billed actions");
    const [defaults, actions] = quick
      ? [[], early]
      : await together(measureDefaults(systems, sizes.defaults), countBilledActions());
    say('done');
    const results = { sizes, ...measured, tasks: [...measured.tasks, ...defaults], actions };
    for (const table of Object.values(tablesOf(results))) {
      console.log();
      printTable(table);
    }
    return results;
  } finally {
    provider.close();
  }
}

/**
 * Installs the peers. Returns a function that returns the options of a system, and the peers that can run here. All
 * systems run on the same Node: the one that Restate's folder has, unless this one is new enough.
 */
async function prepareSystems(provider) {
  const installed = { restate: await install('restate'), dbos: await install('dbos') };
  const peers = Object.keys(installed).filter((name) => installed[name].missing === undefined);
  for (const [name, { missing }] of Object.entries(installed))
    if (missing !== undefined) console.error(`  ${name} is left out: ${missing}`);
  const system = (folder, { variant, variables } = {}) => ({
    driver: require.resolve(`./peers/${folder}/driver`),
    variant,
    variables: { CADRE_MODEL_URL: provider.url, ...variables },
  });
  return { system, peers: Object.fromEntries(peers.map((name) => [name, system(name)])) };
}

async function measure({ system, peers }, provider, sizes, say) {
  const results = await withSystems({ cadre: system('cadre'), ...peers }, async (durable) => {
    say('tasks');
    const tasks = await withSystems({ temporal: system('temporal') }, (more) =>
      measureTasks({ ...durable, ...more }, sizes.tasks),
    );
    say('lists');
    return withSystems({ alone: system('ai-sdk') }, async (more) => {
      const all = { ...more, ...durable };
      const { turns, slowerWays } = await measureLists(all, provider, sizes.lists);
      const versions = [
        `Node ${all.cadre.about.node}`,
        ...Object.values(all).map(({ about }) => about.versions),
      ];
      return { versions, tasks, lists: turns, slowerWays };
    });
  });
  say('lists in a bucket');
  await withBucket((bucket) =>
    withSystems({ cadre: system('cadre', bucket) }, async ({ cadre }) => {
      results.lists.push(...(await measureBucket(cadre, provider, bucket, sizes.lists)));
    }),
  );
  return results;
}

function measureDefaults({ system }, sizes) {
  const variant = 'defaults';
  const options = {
    cadreDefaults: system('cadre', { variant }),
    temporalDefaults: system('temporal', { variant }),
  };
  return withSystems(options, (systems) => measureTasks(systems, sizes));
}

/** Like `Promise.all`, but rejects only when all parts have stopped their processes. */
async function together(...parts) {
  await Promise.allSettled(parts);
  return Promise.all(parts);
}

module.exports = { publish: updatePage, run };
