/** The set-ups of the systems. `System` and `measure` describe the fields. */
const { join } = require('node:path');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const PEERS = join(__dirname, '..', 'peers', 'delegates');

const LOADS = ['one', 'many', 'wide', 'slowOne', 'slowMany'];
const CADRE = {
  app: join(__dirname, 'cadre-app.js'),
  worker: [CLI, 'worker', '--config', join(__dirname, 'cadre.config.js')],
  hasDatabase: true,
};

const SETUPS = [
  { ...CADRE, name: 'cadre', title: 'Cadre', parts: [...LOADS, 'long', 'cancellations', 'recoveries'] },
  {
    ...CADRE,
    name: 'cadre-15',
    title: 'Cadre, 15 s timeout',
    environment: { HEARTBEAT_TIMEOUT: '15 seconds' },
    parts: ['long', 'cancellations'],
  },
  {
    name: 'hand',
    title: 'Temporal by hand',
    app: join(__dirname, 'hand-app.js'),
    worker: [join(__dirname, 'hand-worker.js')],
    hasDatabase: true,
    parts: ['one', 'long'],
  },
  {
    name: 'plugin',
    title: "Temporal's plugin",
    app: join(PEERS, 'plugin-app.js'),
    worker: [join(PEERS, 'plugin-worker.js')],
    parts: [...LOADS, 'long', 'recoveries'],
    // A round of the plugin takes as long as a round of all other systems together.
    maxRounds: 1,
  },
  {
    name: 'dbos',
    title: 'DBOS',
    app: join(PEERS, 'dbos.js'),
    hasDatabase: true,
    parts: [...LOADS, 'long', 'recoveries'],
  },
  { name: 'ai-sdk', title: 'AI SDK alone', app: join(PEERS, 'ai-sdk.js'), parts: LOADS },
];

/** True if the system needs the packages in bench/peers/delegates. */
const isPeer = ({ app }) => app.startsWith(PEERS);

module.exports = { SETUPS, isPeer };
