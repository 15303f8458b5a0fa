/** Turns the results of the delegates benchmark into tables, with one column per system. */
const { formatCount, formatRatio, makeTable, median, sum } = require('../figures');
const { makeBillGoals, makeBillTable } = require('./bill/tables');

const DELEGATES = 4;
/** The highest accepted ratio of Cadre's CPU time per task to that of Temporal by hand. A test checks the saved run. */
const CPU_GUARD = 2;
const PROCESSES = { app: 'app', worker: 'worker', postgres: 'PostgreSQL', temporal: 'Temporal' };

// These functions return a figure of a system. `load` names its samples, each with the `times` of its tasks.
const time = (load) => (system) => median(system[load].flatMap(({ times }) => times));
const timeOfAll = (load) => (system) => median(system[load].map(({ times }) => Math.max(...times)));
const perTask = (load, read) => (system) =>
  median((system[load] ?? []).map((sample) => read(sample) / sample.times.length));
const allCpu = (load) => perTask(load, ({ cpu }) => sum(Object.values(cpu)));
const counted = (load, key, unit = 1) => perTask(load, ({ used }) => used[key] / unit);
const requests = (load) => perTask(load, ({ used }) => used.calls + used.polls);
const memory = ({ many, slowMany }) => Math.max(0, ...[...many, ...slowMany].map((sample) => sample.memory));
const recovery = ({ recoveries = [] }) => median(recoveries);
const takeover = (until) => (system) => median((system.takeovers ?? []).map((sample) => sample[until]));
const longActions = counted('long', 'actions');

const listMainRows = ({ atOnce }) => [
  ['instant model, one task: ms', time('one')],
  ['instant model, one task: CPU ms', allCpu('one')],
  [`instant model, ${atOnce} at once: ms for all`, timeOfAll('many')],
  [`instant model, ${atOnce} at once: CPU ms per task`, allCpu('many')],
  ['1 s model, one task: ms', time('slowOne')],
  ['1 s model, one task: CPU ms', allCpu('slowOne')],
  [`1 s model, ${atOnce} at once: ms for all`, timeOfAll('slowMany')],
  [`1 s model, ${atOnce} at once: CPU ms per task`, allCpu('slowMany')],
  [`MiB of all processes, ${atOnce} at once`, memory],
  ['billed actions per task, instant model', counted('one', 'actions')],
  ['billed actions per task, 1 s model', counted('slowOne', 'actions')],
  ['billed actions per task, 10 s model', longActions],
  ["Temporal's history per task, KB", counted('one', 'historyBytes', 1000)],
  ['from a kill and a restart to the result, ms', recovery],
  ['killed worker, another machine continues: ms to the result', takeover('result')],
];

const LONG_ROWS = [
  ['billed actions', longActions],
  ['heartbeats, included in the actions', counted('long', 'heartbeats')],
  ['`DescribeWorkflowExecution` requests, not billed', counted('long', 'describes')],
  ['all requests to Temporal', requests('long')],
  ['new PostgreSQL connections', counted('long', 'connections')],
  ["from a cancellation to the task's end, ms", ({ cancellations = [] }) => median(cancellations)],
];

const PART_ROWS = [
  ['ms', time('one')],
  ['CPU ms, all processes', allCpu('one')],
  ...Object.entries(PROCESSES).map(([role, title]) => [
    `CPU ms, ${title}`,
    perTask('one', ({ cpu }) => cpu[role]),
  ]),
  ['SQL statements', counted('one', 'statements')],
  ["PostgreSQL's write-ahead log, KB", counted('one', 'walBytes', 1000)],
  ['requests to Temporal', requests('one')],
];

function listWidthRows({ wide }) {
  const figures = {
    'CPU ms': allCpu,
    'billed actions': (load) => counted(load, 'actions'),
    'history KB': (load) => counted(load, 'historyBytes', 1000),
  };
  return Object.entries(figures).flatMap(([title, figure]) => [
    [`${title}, ${DELEGATES} delegates`, (system) => figure('one')(system) / DELEGATES],
    [`${title}, ${wide} delegates`, (system) => figure('wide')(system) / wide],
  ]);
}

function compare(title, figure, [system, peer], goal) {
  return [title, formatRatio(figure(system) / figure(peer)), goal];
}

function makeCostGoals({ cadre, hand, plugin, dbos }) {
  return [
    ["Cadre's cost and recovery (lower is better)", 'measured', 'goal'],
    ['billed actions with a 10 s model and default settings', formatCount(longActions(cadre)), 22],
    compare('the same relative to the plugin', longActions, [cadre, plugin], 0.7),
    compare('from a kill and a restart to the result, relative to DBOS', recovery, [cadre, dbos], 1),
    [
      'from a kill until another machine repeats the model calls, ms',
      formatCount(takeover('repeated')(cadre)),
      '7,000',
    ],
    [
      'new PostgreSQL connections per task, 10 s model',
      formatCount(counted('long', 'connections')(cadre)),
      0,
    ],
    compare(
      'CPU per task, relative to Temporal by hand (a guard)',
      allCpu('one'),
      [cadre, hand],
      CPU_GUARD.toFixed(1),
    ),
  ];
}

function makeGoals({ cadre, plugin, 'ai-sdk': alone }, { atOnce }) {
  const row = (title, figure, peer, goal) => compare(title, figure, [cadre, peer], goal);
  return [
    ["Cadre relative to Temporal's plugin (below 1: Cadre needs less)", 'measured', 'goal'],
    row('time of one task, instant model', time('one'), plugin, 0.7),
    row('CPU of one task, instant model', allCpu('one'), plugin, 0.7),
    row(`CPU per task, instant model, ${atOnce} at once`, allCpu('many'), plugin, 0.7),
    row('CPU of one task, 1 s model', allCpu('slowOne'), plugin, 0.7),
    row('billed actions, instant model', counted('one', 'actions'), plugin, 0.7),
    row('billed actions, 1 s model', counted('slowOne', 'actions'), plugin, 0.7),
    row('bytes of history', counted('one', 'historyBytes'), plugin, 0.2),
    row('time of one task, 1 s model, relative to the AI SDK alone', time('slowOne'), alone, 1.1),
    row(`the same with ${atOnce} at once`, timeOfAll('slowMany'), alone, 1.1),
  ];
}

const indexByName = (systems) => Object.fromEntries(systems.map((system) => [system.name, system]));

/** Returns the tables by name. `main` and `bill` have markers in docs/performance.md. */
function tablesOf({ sizes, systems, failures = [] }) {
  const byName = indexByName(systems);
  const has = (...names) => names.every((name) => name in byName);
  const select = (part) => systems.filter((system) => part in system);
  const peers = select('bills').filter(({ name }) => name !== 'cadre');
  return {
    main: makeTable('a supervisor with four delegates', listMainRows(sizes), select('many')),
    ...(has('cadre', 'plugin', 'ai-sdk') && { goals: makeGoals(byName, sizes) }),
    parts: makeTable('one task, instant model', PART_ROWS, select('one')),
    width: makeTable('per delegate, instant model', listWidthRows(sizes), select('wide')),
    long: makeTable('one task, 10 s model', LONG_ROWS, select('long'), formatCount),
    ...(has('cadre', 'hand', 'plugin', 'dbos') && { cost: makeCostGoals(byName) }),
    bill: makeBillTable(select('bills'), sizes),
    ...(has('cadre') && peers.length > 0 && { billGoals: makeBillGoals(byName.cadre, peers, sizes) }),
    ...(failures.length > 0 && {
      failures: [['failed part', 'error'], ...failures.map(({ part, message }) => [part, message])],
    }),
  };
}

/** Returns the table of README.md. It needs a run of all systems. */
function makeReadmeTable({ sizes, systems }) {
  const { cadre, plugin, dbos, 'ai-sdk': alone } = indexByName(systems);
  const rows = [
    ['one task, instant model: ms', time('one')],
    ['its CPU time: ms', allCpu('one')],
    [`${sizes.atOnce} tasks at once, 1 s per model call: ms`, timeOfAll('slowMany')],
    ['from a kill and a restart to the result: ms', recovery],
    ['killed worker, another machine continues: ms to the result', takeover('result')],
    ['actions that Temporal Cloud bills, 10 s per model call', longActions],
  ];
  return makeTable('lower is better', rows, [
    cadre,
    plugin,
    dbos,
    { ...alone, title: 'AI SDK, not durable' },
  ]);
}

module.exports = { CPU_GUARD, makeReadmeTable, tablesOf };
