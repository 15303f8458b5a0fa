/** Builds tables with one column per system. */
const { summary } = require('./measure');

const median = (values) => summary(values).p50;
const sum = (values) => values.reduce((total, value) => total + value, 0);

/** Formats a figure. Zero and a missing figure appear as a dash, because the system has no such part. */
function formatFigure(value) {
  if (!value) return '-';
  return value < 9.95 ? value.toFixed(1) : Math.round(value).toLocaleString('en-US');
}

/** Formats a whole number, including zero. A missing count appears as a dash. */
function formatCount(value) {
  return Number.isFinite(value) ? Math.round(value).toLocaleString('en-US') : '-';
}

/** Formats a ratio. It appears as a dash if one of its figures is missing. */
function formatRatio(value) {
  return Number.isFinite(value) ? value.toFixed(2) : '-';
}

/** Each of the `rows` is a name, and a function that returns the figure of a system. */
function makeTable(title, rows, systems, format = formatFigure) {
  return [
    [title, ...systems.map((system) => system.title)],
    ...rows.map(([name, figure]) => [name, ...systems.map((system) => format(figure(system)))]),
  ];
}

module.exports = { formatCount, formatRatio, makeTable, median, sum };
