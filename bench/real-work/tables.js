/** Turns the results of real-work.js into tables. Each table is a list of rows, and the first row is the header. */
const { summary } = require('../measure');

const MODELS = { instant: 'instant model', slow: '1 s model' };
const PEERS = { restate: 'Restate', dbos: 'DBOS' };

const sum = (turns, field) => turns.reduce((total, turn) => total + turn[field], 0);
const select = (turns, wanted) =>
  turns.filter((turn) => Object.entries(wanted).every(([field, value]) => turn[field] === value));
/** These return NaN without turns, for example for a peer that is not installed. */
const rate = (turns) => sum(turns, 'count') / sum(turns, 'seconds');
const per = (turns, field) => sum(turns, field) / sum(turns, 'count');
const median = (turns) => summary(turns.flatMap(({ times }) => times)).p50 ?? NaN;
const middle = (turns, figure) => summary(turns.map(figure)).p50 ?? NaN;
const middleRate = (turns) => middle(turns, (turn) => rate([turn]));
const peak = (turns) => Math.max(...turns.map(({ memory }) => memory));

function format(value, digits = 0) {
  const options = { minimumFractionDigits: digits, maximumFractionDigits: digits };
  return Number.isFinite(value) ? value.toLocaleString('en-US', options) : '-';
}

/**
 * Returns the tables by name.
 *
 * @returns {Record<string, unknown[][]>}
 */
function tablesOf(results) {
  return {
    instant: listTable(results.lists, 'instant'),
    slow: listTable(results.lists, 'slow'),
    tasks: tasksTable(results.tasks),
    actions: [['work', 'actions'], ...results.actions.map(({ work, count }) => [work, format(count)])],
    writes: writesTable(results.lists),
  };
}

function listTable(lists, model) {
  const of = (wanted) => select(lists, { model, ...wanted });
  const alone = of({ system: 'alone' });
  const peer = ([system, title]) => [`${title}, ${of({ system })[0]?.way}`, of({ system })];
  const rows = [
    ['AI SDK alone, not durable', alone],
    ['Cadre', of({ system: 'cadre', way: 'batch' })],
    ['Cadre with a budget', of({ system: 'cadre', way: 'budget' })],
    ['Cadre with a budget, in a bucket', of({ system: 'bucket' })],
    ...Object.entries(PEERS).map(peer),
  ];
  const [{ count, atOnce }] = alone;
  return [
    [
      `${MODELS[model]}, ${format(count)} rows, ${atOnce} at once`,
      'rows per second',
      'each round',
      'ratio to the AI SDK',
      'CPU ms per row',
      'peak MiB',
    ],
    ...rows
      .filter(([, turns]) => turns.length > 0)
      .map(([title, turns]) => [
        title,
        format(middleRate(turns)),
        turns.map((turn) => format(rate([turn]))).join(' / '),
        format(middleRate(turns) / middleRate(alone), 2),
        format(
          middle(turns, ({ cpu }) => cpu / count),
          1,
        ),
        format(middle(turns, ({ memory }) => memory)),
      ]),
  ];
}

function tasksTable(tasks) {
  const rows = [
    ['Cadre', 'cadre'],
    ['Cadre, `local` agents', 'cadre', 'local'],
    ['Temporal by hand', 'temporal'],
    ['Temporal by hand, local activities', 'temporal', 'local'],
    ['Cadre, default server settings', 'cadreDefaults'],
    ['Temporal by hand, default settings', 'temporalDefaults'],
    ...Object.entries(PEERS).map(([system, title]) => [title, system]),
  ];
  return [
    [
      'system',
      'one step: p50 ms',
      'three steps: p50 ms',
      'three steps, 20 at once: tasks per second',
      'CPU ms per task',
      'peak MiB',
    ],
    ...rows
      .filter(([, system, task]) => select(tasks, { system, ...(task && { task }) }).length > 0)
      .map(([title, system, task = 'three']) => {
        const burst = select(tasks, { system, task, atOnce: 20 });
        return [
          title,
          format(task === 'three' ? median(select(tasks, { system, task: 'one' })) : NaN, 1),
          format(median(select(tasks, { system, task, atOnce: 1 })), 1),
          format(rate(burst)),
          format(per(burst, 'cpu'), 1),
          format(peak(burst)),
        ];
      }),
  ];
}

function writesTable(lists) {
  const rows = Object.entries(MODELS).map(([model, name]) => [
    name,
    format(per(select(lists, { model, system: 'bucket' }), 'writes'), 2),
  ]);
  return [['batch with a budget', 'writes to the bucket per row'], ...rows];
}

module.exports = { tablesOf };
