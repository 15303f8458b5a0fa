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
const peak = (turns) => Math.max(...turns.map(({ memory }) => memory));

function format(value, digits = 0) {
  const options = { minimumFractionDigits: digits, maximumFractionDigits: digits };
  return Number.isFinite(value) ? value.toLocaleString('en-US', options) : '-';
}

/** Returns the tables by name. */
function tablesOf(results) {
  return {
    goals: goalsTable(results),
    instant: listTable(results.lists, 'instant'),
    slow: listTable(results.lists, 'slow'),
    tasks: tasksTable(results.tasks),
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
        format(rate(turns)),
        turns.map((turn) => format(rate([turn]))).join(' / '),
        format(rate(turns) / rate(alone), 2),
        format(per(turns, 'cpu'), 1),
        format(peak(turns)),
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

function goalsTable({ lists, tasks, actions }) {
  const latency = (system, task) => median(select(tasks, { system, task, atOnce: 1 }));
  const perModel = Object.entries(MODELS).flatMap(([model, name]) => {
    const of = (wanted) => select(lists, { model, ...wanted });
    const versus = (system) => rate(of({ system: 'cadre', way: 'budget' })) / rate(of({ system }));
    return [
      goal(
        `batch with a budget, ${name}: speed relative to the AI SDK alone`,
        versus('alone'),
        'at least',
        0.8,
      ),
      ...Object.entries(PEERS).map(([system, title]) =>
        goal(`the same, relative to ${title}`, versus(system), 'over', 1),
      ),
      goal('the same in a bucket: writes per row', per(of({ system: 'bucket' }), 'writes'), 'at most', 0.2),
    ];
  });
  return [
    ['measure', 'result', 'goal', 'met'],
    ...perModel,
    goal(
      'batch in a folder: files per row',
      per(select(lists, { system: 'cadre' }), 'files'),
      'under',
      0.01,
      3,
    ),
    goal(
      'task of one step: time relative to Temporal by hand',
      latency('cadre', 'one') / latency('temporal', 'one'),
      'at most',
      1.2,
    ),
    goal(
      'task of three `local` agents: time relative to Restate',
      latency('cadre', 'local') / latency('restate', 'three'),
      'at most',
      2,
    ),
    ...actions.map(({ variant, count }) =>
      goal(`four model calls of 5 s, two budgets${variant}: billed actions`, count, 'at most', 20, 0),
    ),
  ];
}

/** Returns a row of the table of goals. The comparison uses the value before rounding. */
function goal(title, value, relation, limit, digits = 2) {
  const met = {
    'at least': value >= limit,
    over: value > limit,
    'at most': value <= limit,
    under: value < limit,
  };
  const verdict = met[relation] ? 'yes' : '**no**';
  return [
    title,
    format(value, digits),
    `${relation} ${limit}`,
    Number.isFinite(value) ? verdict : 'not measured',
  ];
}

module.exports = { tablesOf };
