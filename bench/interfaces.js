/** Times each feature through each interface, at a usual size and at ten times that size. */
const { oneLine } = require('../dist/core/text/one-line');
const { formatCount } = require('./figures');
const { SIZES } = require('./interfaces/fill');
const { INTERFACES, listRows, measureTeam } = require('./interfaces/measure-team');
const { TEAMS } = require('./interfaces/teams');
const { printTable } = require('./measure');

/** Time in ms after which the remaining rows are reported as failed. */
const TIME_LIMIT = 9.5 * 60_000;
const FAILURE_LENGTH = 200;

function formatRow({ feature, interface: name, sizes, usual, large }) {
  const format = (figures, figure) =>
    figures.failure === undefined ? formatCount(figures[figure]) : 'failed';
  const formatPair = (figure) => `${format(usual, figure)} → ${format(large, figure)}`;
  const factor = large.cpu / usual.cpu;
  return [
    feature,
    name,
    sizes,
    ...['ms', 'cpu', 'requests', 'statements', 'kilobytes'].map(formatPair),
    Number.isFinite(factor) ? factor.toFixed(1) : '-',
  ];
}

function printFailures(rows) {
  const failures = rows.flatMap((row) =>
    ['usual', 'large']
      .filter((size) => row[size].failure !== undefined)
      .map((size) => [row.feature, row.interface, size, oneLine(row[size].failure, FAILURE_LENGTH)]),
  );
  if (failures.length > 0) printTable([['failed feature', 'interface', 'size', 'reason'], ...failures]);
}

async function run({ quick }) {
  const scales = quick ? [1, 2] : [1, 10];
  const deadline = Date.now() + TIME_LIMIT;
  const rows = [];
  // The largest team runs last, so that the time limit costs only its last rows.
  for (const team of TEAMS.toReversed()) {
    const usual = await measureTeam(team, scales[0], deadline);
    const large = await measureTeam(team, scales[1], deadline);
    const ofTeam = listRows(team).map(({ feature, by }, index) => ({
      feature: feature.name,
      interface: INTERFACES[by],
      sizes: `${scales.map((scale) => scale * SIZES[feature.grows]).join(', ')} ${feature.grows}`,
      usual: usual[index],
      large: large[index],
    }));
    rows.unshift(...ofTeam);
  }
  printTable([
    ['feature', 'interface', 'sizes', 'ms', 'CPU ms', 'requests', 'SQL', 'answer KB', 'CPU factor'],
    ...rows.map(formatRow),
  ]);
  printFailures(rows);
  return { rows };
}

module.exports = { run };
