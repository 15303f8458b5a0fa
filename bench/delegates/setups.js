/** The set-ups of the systems. `System` and `measure` describe the fields. */
const { join } = require('node:path');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const PEERS = join(__dirname, '..', 'peers', 'delegates');

const LOADS = ['one', 'many', 'wide', 'slowOne', 'slowMany'];

const cadrePrograms = (folder) => ({
  app: join(folder, 'cadre-app.js'),
  worker: [CLI, 'worker', '--config', join(folder, 'cadre.config.js')],
});
const pluginPrograms = (folder) => ({
  app: join(folder, 'plugin-app.js'),
  worker: [join(folder, 'plugin-worker.js')],
});

/** `bill` has the programs that run the workloads of the model's bill. */
const SETUPS = [
  {
    name: 'cadre',
    title: 'Cadre',
    ...cadrePrograms(__dirname),
    bill: cadrePrograms(join(__dirname, 'bill')),
    hasDatabase: true,
    parts: [...LOADS, 'long', 'cancellations', 'recoveries', 'takeovers'],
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
    ...pluginPrograms(PEERS),
    bill: pluginPrograms(join(PEERS, 'bill')),
    parts: [...LOADS, 'long', 'recoveries', 'takeovers'],
    // A round of the plugin takes as long as a round of all other systems together.
    maxRounds: 1,
  },
  {
    name: 'dbos',
    title: 'DBOS',
    app: join(PEERS, 'dbos.js'),
    bill: { app: join(PEERS, 'bill', 'dbos.js') },
    hasDatabase: true,
    parts: [...LOADS, 'long', 'recoveries'],
  },
  {
    name: 'ai-sdk',
    title: 'AI SDK alone',
    app: join(PEERS, 'ai-sdk.js'),
    bill: { app: join(PEERS, 'bill', 'ai-sdk.js') },
    parts: LOADS,
  },
];

/** True if the system needs the packages in bench/peers/delegates. */
const isPeer = ({ app }) => app.startsWith(PEERS);

module.exports = { SETUPS, isPeer };
