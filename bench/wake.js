const { CadreClient } = require('../dist/client');
const { printTable, summary, time } = require('./measure');
const { withServer } = require('./stack');
const { Team } = require('./team');
const { cadre } = require('./wake.config');

const WORKERS = 2;
const WARMUPS = 10;

/**
 * Measures how much longer a task of one step takes if the election sleeps, with default settings. The server
 * stores its data on disk, and each worker has its own process.
 */
async function run({ quick }) {
  const trials = quick ? 2 : 8;
  const results = await withServer({}, async ({ address, temporal, folder }) => {
    const team = new Team({ address, temporal, folder, cadre, config: 'wake.config.js' });
    try {
      for (let count = 0; count < WORKERS; count += 1) await team.start(['leader', 'workflows', 'agents']);
      return await runTrials(team, new CadreClient(temporal, { cadre }), trials);
    } finally {
      await team.kill();
    }
  });
  const rows = results.map(({ election, runs, min, p50, max }) => [
    election,
    runs,
    ...[min, p50, max].map(Math.round),
  ]);
  printTable([['election', 'tasks', 'min ms', 'p50 ms', 'max ms'], ...rows]);
  return results;
}

async function runTrials(team, client, trials) {
  const runTask = async () => (await client.start({ goal: 'one step' })).result();
  const awake = await time(runTask, { count: trials, warmups: WARMUPS });
  const asleep = [];
  for (let trial = 0; trial < trials; trial += 1) {
    // The election's workflow completes when it goes to sleep.
    await team.election.result();
    asleep.push(...(await time(runTask, { count: 1, warmups: 0 })));
  }
  return [
    { election: 'awake', runs: trials, ...summary(awake) },
    { election: 'asleep', runs: trials, ...summary(asleep) },
  ];
}

module.exports = { run };
