/** Times each feature through each interface, at a usual size and at ten times that size. */
const { formatCount } = require('./figures');
const { FEATURES } = require('./interfaces/features');
const { SIZES, fillTeam } = require('./interfaces/fill');
const { withSystem } = require('./interfaces/system');
const { printTable } = require('./measure');

const INTERFACES = { cli: 'CLI', client: 'client', route: 'chat route', api: 'workbench', page: 'browser' };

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

function measureScale(scale) {
  return withSystem(async (system) => {
    console.error(`  filling the team at ${scale} times the usual size`);
    const team = await fillTeam(system.client, scale);
    const cells = [];
    for (const feature of FEATURES) {
      console.error(`  ${feature.name}`);
      for (const name of Object.keys(INTERFACES).filter((one) => feature[one] && system[one])) {
        const given = { ...team, size: team.sizes[feature.grows], by: name };
        const figures = await measureCall(system, () => feature[name](system[name], given));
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
