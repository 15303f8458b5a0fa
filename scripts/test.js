/**
 * `npm test`: installs and builds what is missing, fetches the servers for the tests, and runs Jest with the
 * given arguments. The last line on standard output is `N passed, N failed`, with `, N skipped` if tests were
 * skipped. Without arguments, it leaves out the system tests; `--system` runs only those. `--long` runs all
 * rounds and the long tests; without further arguments, it leaves out the tests that have their own commands.
 */
const { spawn, spawnSync } = require('node:child_process');
const { mkdtempSync, readFileSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const path = require('node:path');
const { endWithParent } = require('./end-with-parent');
const { findBrowser } = require('./find-browser');
const { ROOT, exitOnFailure, prepare, say } = require('./prepare');

/** First version of Temporal's server with a worker controller. */
const CONTROLLER_SERVER = '1.31';
const JEST = path.join(ROOT, 'node_modules', 'jest', 'bin', 'jest.js');
/** Folders of `test` whose tests start many processes, servers or a browser. */
const SYSTEM = [
  'cli',
  'examples',
  'features/*/cli',
  'features/*/http',
  'features/*/server',
  'guarantees',
  'hooks',
  'released',
  'run',
  'server',
  'steering',
];
/** Paths that `--long` leaves out. test/smoke repeats cells of test/guarantees. */
const NOT_LONG = '(^|/)test/(simulation/simulation\\.|stack/|smoke/)';
const LEFT_OUT_OF_LONG = [
  'Left out: the simulation with 100,000 schedules (npm run test:simulation)',
  'Left out: the fleet with 2,000 tasks (npm run test:fleet)',
  'Left out: the real stack (npm run test:stack)',
];
const LEFT_OUT = [
  `Left out: ${SYSTEM.map((folder) => `test/${folder}`).join(', ')} (npm run test:system)`,
  'Left out: the installed package and its function (npm run test:shipped)',
  'Left out: long tests, with many kills and random rounds (npm run test:long)',
  ...LEFT_OUT_OF_LONG,
];

async function main(allArgs) {
  await prepare();
  const args = jestArguments(allArgs);
  if (allArgs.includes('--long')) process.env.CADRE_TEST_LONG = '1';
  // With these options, Jest runs no tests, so no servers are needed.
  if (args.some((arg) => /^--(help|version|listTests|showConfig|clearCache)$/.test(arg))) {
    process.exitCode = await runJest(args, process.env);
    return;
  }
  checkBrowser();
  checkBubblewrap();
  const environment = { ...process.env, ...(await fetchServers()) };
  const folder = mkdtempSync(path.join(tmpdir(), 'cadre-jest-'));
  try {
    const outputFile = path.join(folder, 'result.json');
    const code = await runJest([...args, '--json', `--outputFile=${outputFile}`], environment);
    const { passed, failed, skipped } = count(outputFile);
    if (allArgs.length === 0) for (const line of LEFT_OUT) say(line);
    if (isOnlyLong(allArgs)) for (const line of LEFT_OUT_OF_LONG) say(line);
    process.stdout.write(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}\n`);
    process.exitCode = code === 0 && passed + failed > 0 ? 0 : code || 1;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Replaces this script's flags with the patterns of test paths that they select. */
function jestArguments(args) {
  const system = `(^|/)test/(${SYSTEM.join('|').replaceAll('*', '[^/]+')})/`;
  if (args.length === 0) return [`^(?!.*${system})`];
  if (isOnlyLong(args)) return [`^(?!.*${NOT_LONG})`];
  return args.filter((arg) => arg !== '--long').map((arg) => (arg === '--system' ? `^.*${system}` : arg));
}

function isOnlyLong(args) {
  return args.length === 1 && args[0] === '--long';
}

/** Without a browser, the tests of the page are skipped. CI must not skip them, so there it is an error. */
function checkBrowser() {
  if (findBrowser() !== undefined) return;
  const why = 'there is no Chromium on PATH, nor in CADRE_TEST_BROWSER';
  if (process.env.CI) throw new Error(`The tests of the page need a browser: ${why}.`);
  say(`Skipping the tests of the page in a browser: ${why}.`);
}

/** The same for the tests of the sandbox for real programs. */
function checkBubblewrap() {
  const { status, error, stderr } = spawnSync('bwrap', ['--unshare-all', '--ro-bind', '/', '/', 'true']);
  if (status === 0) return;
  const why = error === undefined ? String(stderr).trim() : 'there is no bwrap on PATH';
  if (process.env.CI) throw new Error(`The tests of workspaces need bubblewrap: ${why}.`);
  say(`Skipping the tests of the sandbox bubblewrap: ${why}.`);
}

async function fetchServers() {
  const { fetchTestServerBinary } = require('../dist/features/dev-server/worker');
  const { cacheFolder } = require('../dist/storage/folders');
  const options = { cacheFolder: cacheFolder(), say };
  return { ...(await fetchServer(options)), CADRE_TEST_SERVER_BINARY: await fetchTestServerBinary(options) };
}

/**
 * Fetches a Temporal server. If only an older version is available, the tests of the worker controller are
 * skipped. CI must not skip them, so there it is an error.
 */
async function fetchServer(options) {
  const { fetchServerBinary } = require('../dist/features/dev-server/worker');
  try {
    return { CADRE_TEMPORAL_BINARY: await fetchServerBinary({ ...options, minServer: CONTROLLER_SERVER }) };
  } catch (error) {
    if (process.env.CI) throw error;
    const binary = await fetchServerBinary(options);
    say(`Skipping the tests of Temporal's worker controller: ${binary} is older than ${CONTROLLER_SERVER}.`);
    return { CADRE_TEMPORAL_BINARY: binary, CADRE_TEST_CONTROLLER: '0' };
  }
}

/** Resolves to Jest's exit code, or 1 if a signal ended Jest. */
async function runJest(args, env) {
  const child = spawn(process.execPath, [JEST, ...args], {
    cwd: ROOT,
    env,
    stdio: 'inherit',
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve(code ?? 1));
  });
}

/** Returns the number of tests by result. A test file that could not run counts as one failure. */
function count(outputFile) {
  let result;
  try {
    result = JSON.parse(readFileSync(outputFile, 'utf8'));
  } catch {
    say('Jest ended without a result.');
    return { passed: 0, failed: 0, skipped: 0 };
  }
  return {
    passed: result.numPassedTests,
    failed: result.numFailedTests + result.numRuntimeErrorTestSuites,
    skipped: result.numPendingTests + result.numTodoTests,
  };
}

endWithParent();
exitOnFailure(main(process.argv.slice(2)));
