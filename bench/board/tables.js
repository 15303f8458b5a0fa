/** The tables of the board's benchmark. */
const COLUMNS = ['signals', 'queries', 'heartbeats', 'other', 'events'];

function formatRange(values) {
  const [min, max] = [Math.min(...values), Math.max(...values)].map((one) => one.toLocaleString('en-US'));
  return min === max ? min : `${min}–${max}`;
}

function tablesOf({ cases }) {
  const actions = [
    ['one task', 'notes', 'reads', 'signals', 'queries', 'heartbeats', 'other actions', 'history events'],
    ...cases.map(({ title, notes, reads, runs }) => [
      title,
      notes,
      reads,
      ...COLUMNS.map((column) => formatRange(runs.map((counts) => counts[column]))),
    ]),
  ];
  return { actions };
}

module.exports = { tablesOf };
