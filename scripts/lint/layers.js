/** The directions of imports in `src`. `check-imports.js` enforces them, and `src/README.md` explains them. */

/** A feature may import the features before it. */
const FEATURES = [
  'queue',
  'throttle',
  'research',
  'batch',
  'evaluation',
  'storage-move',
  'workspace',
  'undo',
  'map',
  'thread',
  'job',
  'rehearsal',
  'deletion',
  'bulk',
  'workbench',
  'dev-server',
  'lambda',
];

/** The places in which code runs, with the packages that they refuse. */
const EVERYWHERE = {
  refuses: /^(node:|@temporalio\/(?!common($|\/)))/,
  reason: "it runs in the workflow sandbox, without Node's modules and with only @temporalio/common",
};
const SANDBOX = {
  refuses: /^(node:|@temporalio\/(?!(common|workflow)($|\/)))/,
  reason:
    "it runs in the workflow sandbox, without Node's modules and with only Temporal's common and workflow",
};
const BROWSER = { refuses: /^(node:|@temporalio\/)/, reason: 'it runs in browsers' };
const CLIENT = { refuses: /^@temporalio\/(worker|activity)($|\/)/, reason: 'it runs without a worker' };
const WEB_SERVER = { refuses: /^@temporalio\//, reason: 'it reads only through the client' };
const USERS_PAGE = { refuses: /^/, reason: "it runs in users' pages, without packages" };

/** The parts of a model agent. The loop reaches them through `agent-part.ts` and `agent-adapter.ts`. */
const MODEL_PARTS = 'models/{board,jobs,memory,open-parts,rules,sdk-agent,steering,workspace}';
const MODEL_LOOP = 'models/{loop,call}';
const MODELS = ['models', MODEL_LOOP, MODEL_PARTS];
const BASE = ['core', 'util', 'storage'];
const CLIENTS = [...BASE, 'client', 'knowledge', 'workflows/messages'];
const AGENTS = [...BASE, 'activities', ...MODELS];
const WORKERS = [...AGENTS, 'client', 'workers'];

const FEATURE_CLIENTS = ['features/*/core', 'features/*/storage', 'features/*/client', 'features/*/call'];
const FEATURE_WORKERS = [...FEATURE_CLIENTS, 'features/*/worker', 'features/research'];
const FORMATS = ['format', 'features/*/format'];
const HTTP = ['features/*/http', 'features/*/transport'];
const PAGE = ['core', 'client', ...FORMATS, 'features/*/core', 'features/*/client'];
/** All code that runs in Node, except commands and helpers for tests. */
const LIBRARY = [...WORKERS, 'knowledge', ...FEATURE_WORKERS, ...FORMATS, ...HTTP, 'assembly'];
const COMMANDS = [...LIBRARY, 'entries', 'testing', 'cli-kit', 'features/*', 'features/*/server'];

/**
 * Each layer is a folder or a file of `src`, and a file belongs to the most specific one. A layer may import itself and
 * the layers in `imports`. Workflow code is loaded by its path, so code in Node imports only `workflows/messages`.
 */
const LAYERS = {
  // The kernel.
  core: { imports: [], runs: EVERYWHERE },
  workflows: { imports: ['core', 'workflows/messages'], runs: SANDBOX },
  'workflows/messages': { imports: ['core'], runs: SANDBOX },
  util: { imports: ['core'] },
  storage: { imports: BASE },
  activities: { imports: BASE },
  models: { imports: AGENTS },
  [MODEL_PARTS]: { imports: AGENTS },
  [MODEL_LOOP]: { imports: [...BASE, 'activities', 'models'] },
  client: { imports: CLIENTS, runs: CLIENT },
  workers: { imports: WORKERS },
  knowledge: { imports: ['core'], runs: BROWSER },
  format: { imports: ['core', 'client'], runs: BROWSER },

  // Features. The files directly in a feature's folder have the types that its server and its page share.
  'features/*': { imports: [...PAGE, ...FEATURE_CLIENTS, ...HTTP] },
  'features/*/core': { imports: ['core'], runs: EVERYWHERE },
  'features/*/workflow': {
    imports: ['core', 'workflows', 'workflows/messages', 'features/*/core'],
    runs: SANDBOX,
  },
  'features/*/storage': { imports: [...BASE, 'features/*/core'] },
  'features/*/client': { imports: [...CLIENTS, ...FEATURE_CLIENTS, 'assembly'], runs: CLIENT },
  'features/*/call': { imports: [...AGENTS, 'client', ...FEATURE_CLIENTS] },
  'features/*/worker': { imports: [...WORKERS, ...FEATURE_WORKERS, 'assembly'] },
  'features/*/format': { imports: PAGE, runs: BROWSER },
  'features/*/http': {
    imports: [...BASE, 'client', ...FEATURE_CLIENTS, ...HTTP, 'assembly'],
    runs: WEB_SERVER,
  },
  'features/*/transport': { imports: [], runs: USERS_PAGE },
  'features/*/server': {
    imports: [...BASE, 'activities', ...PAGE, ...FEATURE_CLIENTS, ...HTTP, 'features/*', 'assembly'],
  },
  'features/*/browser': {
    imports: [...PAGE, 'features/*', 'features/*/call', 'features/*/transport'],
    runs: BROWSER,
  },
  'features/*/cli': { imports: COMMANDS },
  'features/research': { imports: AGENTS },

  // Code that combines the kernel with the features.
  assembly: { imports: LIBRARY },
  testing: { imports: LIBRARY },
  'cli-kit': { imports: [...WORKERS, 'format', 'assembly'] },
  cli: { imports: [...COMMANDS, 'features/*/cli'] },

  // Entry points.
  index: { imports: LIBRARY },
  entries: { imports: LIBRARY },
  'workers/index': { imports: LIBRARY },
  'client/index': { imports: [...BASE, 'client', ...FEATURE_CLIENTS, 'assembly'], runs: CLIENT },
  'workflows/{index,with-own}': { imports: ['core', 'workflows', 'features/*/workflow'], runs: SANDBOX },
  'next-dev': { imports: ['index', 'entries', 'client/index'] },
};

module.exports = { FEATURES, LAYERS };
