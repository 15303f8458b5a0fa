/** Turns the results of the delegates benchmark into tables, with one column per system. */
const { makeTable, median, sum } = require('../figures');

const DELEGATES = 4;
const PROCESSES = { app: 'app', worker: 'worker', postgres: 'PostgreSQL', temporal: 'Temporal' };

// These functions return a figure of a system. `load` names its samples, each with the `times` of its tasks.
const time = (load) => (system) => median(system[load].flatMap(({ times }) => times));
const timeOfAll = (load) => (system) => median(system[load].map(({ times }) => Math.max(...times)));
const perTask = (load, read) => (system) =>
  median(system[load].map((sample) => read(sample) / sample.times.length));
const allCpu = (load) => perTask(load, ({ cpu }) => sum(Object.values(cpu)));
const counted = (load, key, unit = 1) => perTask(load, ({ used }) => used[key] / unit);
const memory = ({ many, slowMany }) => Math.max(...[...many, ...slowMany].map((sample) => sample.memory));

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
  ["Temporal's history per task, KB", counted('one', 'historyBytes', 1000)],
  ['from a kill and a restart to the result, ms', ({ recovery }) => recovery],
];

const PART_ROWS = [
  ...Object.entries(PROCESSES).map(([role, title]) => [
    `CPU ms, ${title}`,
    perTask('one', ({ cpu }) => cpu[role]),
  ]),
  ['SQL statements', counted('one', 'statements')],
  ["PostgreSQL's write-ahead log, KB", counted('one', 'walBytes', 1000)],
  ['requests to Temporal', perTask('one', ({ used }) => used.calls + used.polls)],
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

function makeGoals({ cadre, plugin, 'ai-sdk': alone }, { atOnce }) {
  const row = (title, figure, peer, goal) => [title, (figure(cadre) / figure(peer)).toFixed(2), goal];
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

/** Returns the tables by the names of their markers in docs/performance.md. */
function tablesOf({ sizes, systems }) {
  const byName = Object.fromEntries(systems.map((system) => [system.name, system]));
  const hasGoals = ['cadre', 'plugin', 'ai-sdk'].every((name) => name in byName);
  return {
    main: makeTable('a supervisor with four delegates', listMainRows(sizes), systems),
    ...(hasGoals && { goals: makeGoals(byName, sizes) }),
    parts: makeTable('one task, instant model', PART_ROWS, systems),
    width: makeTable('per delegate, instant model', listWidthRows(sizes), systems),
  };
}

module.exports = { tablesOf };
