/** Times each feature through each interface, at a usual size and at ten times that size. */
const { formatCount } = require('./figures');
const { FEATURES } = require('./interfaces/features');
const { SIZES, fillTeam } = require('./interfaces/fill');
const { withSystem } = require('./interfaces/system');
const { printTable } = require('./measure');

const INTERFACES = { cli: 'CLI', client: 'client', route: 'chat route', api: 'workbench', page: 'browser' };
/** A read is repeated for about this time in ms, because Linux counts CPU time in units of 10 ms. */
const READ_TIME = 250;
const ROUNDS_MAXIMUM = 20;

/** Returns the figures of one round of `work`. */
async function measureRounds(system, work, rounds) {
  const before = await system.readCounters();
  const began = performance.now();
  let answer;
  for (let round = 0; round < rounds; round += 1) answer = await work();
  const ms = performance.now() - began;
  const after = await system.readCounters();
  const perRound = (counter) => (after[counter] - before[counter]) / rounds;
  return {
    ms: ms / rounds,
    cpu: perRound('cpu'),
    requests: perRound('requests'),
    statements: perRound('statements'),
    kilobytes: (JSON.stringify(answer)?.length ?? 0) / 1000,
  };
}

/** A change runs once. So do a command and a page, which start without a cache each time. */
async function measureFeature(system, feature, name, team) {
  const work = () => feature[name](system[name], { ...team, size: team.sizes[feature.grows], by: name });
  const first = await measureRounds(system, work, 1);
  const rounds = Math.min(Math.floor(READ_TIME / first.ms), ROUNDS_MAXIMUM);
  const isRepeated = !feature.changes && name !== 'cli' && name !== 'page' && rounds > 0;
  return isRepeated ? measureRounds(system, work, rounds) : first;
}

function measureScale(scale) {
  return withSystem(async (system) => {
    console.error(`  filling the team at ${scale} times the usual size`);
    const team = await fillTeam(system.client, scale);
    const cells = [];
    for (const feature of FEATURES) {
      console.error(`  ${feature.name}`);
      for (const name of Object.keys(INTERFACES).filter((one) => feature[one] && system[one])) {
        const figures = await measureFeature(system, feature, name, team);
        cells.push({ feature, name, figures });
      }
    }
    return cells;
  });
}

async function run({ quick }) {
  const scales = quick ? [1, 2] : [1, 10];
  const usual = await measureScale(scales[0]);
  const large = await measureScale(scales[1]);
  const rows = usual.map(({ feature, name, figures }, index) => ({
    feature: feature.name,
    interface: INTERFACES[name],
    sizes: `${scales.map((scale) => scale * SIZES[feature.grows]).join(', ')} ${feature.grows}`,
    usual: figures,
    large: large[index].figures,
  }));
  const formatPair = (row, figure) => `${formatCount(row.usual[figure])} → ${formatCount(row.large[figure])}`;
  printTable([
    ['feature', 'interface', 'sizes', 'ms', 'CPU ms', 'requests', 'SQL', 'answer KB', 'CPU factor'],
    ...rows.map((row) => [
      row.feature,
      row.interface,
      row.sizes,
      ...['ms', 'cpu', 'requests', 'statements', 'kilobytes'].map((figure) => formatPair(row, figure)),
      row.usual.cpu > 0 ? (row.large.cpu / row.usual.cpu).toFixed(1) : '-',
    ]),
  ]);
  return { rows };
}

module.exports = { run };
