/** Turns the results of the chat benchmark into tables, with one column per system. */
const { makeTable, median, sum } = require('../figures');

// These functions return a figure of a system. `load` is `one` or `many`: its samples, each with its turns as `result`.
const time = (load, field) => (system) =>
  median(system[load].flatMap(({ result }) => result.map((turn) => turn[field])));
const perTurn = (load, read) => (system) =>
  median(system[load].map((sample) => read(sample) / sample.result.length));
const allCpu = (load) => perTurn(load, ({ cpu }) => sum(Object.values(cpu)));
const counted = (load, key, unit = 1) => perTurn(load, ({ used }) => used[key] / unit);
const firstText = (load) =>
  load === 'one' ? ({ firstTexts }) => median(firstTexts) : time(load, 'firstText');

const PROCESSES = { web: 'web server', worker: 'worker', postgres: 'PostgreSQL', temporal: 'Temporal' };

const listLoadRows = (load) => [
  ['first text, p50 ms', firstText(load)],
  ['delay of a piece, p50 ms', time(load, 'delay')],
  ['from the last piece to the end, p50 ms', time(load, 'end')],
  ['CPU ms, all processes', allCpu(load)],
  ...Object.entries(PROCESSES).map(([role, title]) => [
    `CPU ms, ${title}`,
    perTurn(load, ({ cpu }) => cpu[role]),
  ]),
  ['SQL statements', counted(load, 'statements')],
  ['requests to Temporal', perTurn(load, ({ used }) => used.calls + used.polls)],
  ['write-ahead log, KB', counted(load, 'walBytes', 1000)],
];

const ONE_CHAT_ROWS = [
  ['round trips in sequence before the first text', ({ trips }) => trips.before],
  ['round trips in sequence after the last piece', ({ trips }) => trips.after],
  ["Temporal's billed actions", counted('one', 'actions')],
  ['live output, rows', counted('one', 'live.rows')],
  ['live output, KB', counted('one', 'live.bytes', 1000)],
];

const SIZE_ROWS = [
  ['lasting rows', counted('many', 'lasting.rows')],
  ['lasting KB', counted('many', 'lasting.bytes', 1000)],
  ["lasting KB after PostgreSQL's compression", counted('many', 'lasting.compressedBytes', 1000)],
  ['tables and indexes without live output, KB', counted('many', 'lasting.diskBytes', 1000)],
  ['tables and indexes of live output, KB', counted('many', 'live.diskBytes', 1000)],
  ["Temporal's history, KB", ({ historyBytes, many }) => historyBytes / many[0].result.length / 1000],
];

/** Returns the table of Cadre's figures divided by those of each peer. */
function makeRatios(cadre, peers, chats) {
  const rows = Object.entries({ one: 'one chat', many: `${chats} at once` }).flatMap(([load, title]) => [
    [`CPU per turn, ${title}`, allCpu(load)],
    [`time to the first text, ${title}`, firstText(load)],
  ]);
  return [
    ['Cadre relative to (below 1: Cadre needs less)', ...peers.map(({ title }) => title)],
    ...rows.map(([name, figure]) => [
      name,
      ...peers.map((peer) => (figure(cadre) / figure(peer)).toFixed(2)),
    ]),
  ];
}

function makeReads({ reads }, { sidebar }) {
  const row = (title, { statements, calls }) => [title, statements, calls];
  return [
    ['Cadre, in a web server that has not read these chats', 'SQL statements', 'requests to Temporal'],
    row(`a sidebar page of ${sidebar} chats`, reads.sidebar),
    row('open a chat of about 20 turns', reads.chat),
  ];
}

/**
 * Returns the tables by name. Two of them need Cadre's results.
 *
 * @returns {Record<string, unknown[][]>}
 */
function tablesOf({ sizes, systems }) {
  const cadre = systems.find(({ name }) => name === 'cadre');
  const peers = systems.filter((system) => system !== cadre);
  const memory = ['peak MiB of all processes but PostgreSQL', (system) => system.memory];
  return {
    ...(cadre && peers.length > 0 && { ratios: makeRatios(cadre, peers, sizes.chats) }),
    one: makeTable('one chat, per turn', [...listLoadRows('one'), ...ONE_CHAT_ROWS], systems),
    many: makeTable(
      `${sizes.chats} chats that start together, per turn`,
      [...listLoadRows('many'), memory],
      systems,
    ),
    size: makeTable('stored per turn of 3 KB', SIZE_ROWS, systems),
    ...(cadre && { reads: makeReads(cadre, sizes) }),
  };
}

module.exports = { tablesOf };
