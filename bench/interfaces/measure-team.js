/** Measures the features of one team at one size. A failure costs only the rows that depend on it. */
const { SIZES } = require('./fill');
const { withSystem } = require('./system');

const INTERFACES = {
  cli: 'CLI',
  client: 'client',
  route: 'chat route',
  api: 'workbench',
  page: 'browser',
  staff: 'mounted inbox',
  staffPage: 'mounted inbox, browser',
};

/** Time limits in ms. */
const CALL_TIMEOUT = 45_000;
const FILL_TIMEOUT = 180_000;
const STOP_TIME = 20_000;

/** Returns the rows of a team: each `feature` with the name `by` of an interface that offers it. */
function listRows({ features }) {
  return features.flatMap((feature) =>
    Object.keys(INTERFACES).flatMap((by) => (feature[by] ? [{ feature, by }] : [])),
  );
}

/** Throws if `work` takes longer than `timeout`, or until the time `deadline`. The work itself continues. */
async function limitTime(work, timeout, deadline) {
  const ms = Math.min(timeout, deadline - Date.now());
  if (ms <= 0) throw new Error('The benchmark has reached its time limit');
  const { promise, reject } = Promise.withResolvers();
  using _timer = setTimeout(() => reject(new Error(`No result after ${Math.round(ms / 1000)} s`)), ms);
  return await Promise.race([work(), promise]);
}

/** Measures the first call of `work`, so that no cache of the workbench hides its cost. */
async function measureCall(system, work) {
  const before = await system.readCounters();
  const began = performance.now();
  const answer = await work();
  const ms = performance.now() - began;
  const after = await system.readCounters();
  const used = Object.keys(after).map((counter) => [counter, after[counter] - before[counter]]);
  return { ms, ...Object.fromEntries(used), kilobytes: (JSON.stringify(answer)?.length ?? 0) / 1000 };
}

async function measureRow(system, { feature, by }, given) {
  if (system[by] === undefined) throw new Error('Chromium is not installed');
  const figures = await measureCall(system, () => feature[by](system[by], { ...given, by }));
  await feature.settle?.(system.client);
  return figures;
}

function reportFailure(error) {
  console.error(`    failed: ${error.message}`);
  return { failure: error.message };
}

/** Returns the figures or the `failure` of each row of `listRows`. No work starts after the time `deadline`. */
async function measureTeam(team, scale, deadline) {
  const rows = listRows(team);
  const sizes = Object.fromEntries(Object.entries(SIZES).map(([name, size]) => [name, scale * size]));
  const results = [];
  async function measureRows(system) {
    const filled = await limitTime(() => team.fill(system, sizes), FILL_TIMEOUT, deadline);
    for (const row of rows) {
      console.error(`  ${row.feature.name} (${INTERFACES[row.by]})`);
      const given = { ...filled, folder: system.folder, size: sizes[row.feature.grows] };
      const measure = () => measureRow(system, row, given);
      results.push(await limitTime(measure, CALL_TIMEOUT, deadline).catch(reportFailure));
    }
  }
  console.error(`  filling the ${team.name} team at ${scale} times the usual size`);
  // After the deadline, the system still gets time to stop.
  const run = () => withSystem(team.variables, measureRows);
  const failure = await limitTime(run, Infinity, deadline + (Date.now() < deadline ? STOP_TIME : 0)).catch(
    reportFailure,
  );
  return rows.map((_, index) => results[index] ?? failure);
}

module.exports = { INTERFACES, listRows, measureTeam };
