/** Runs Jest, and collects the result of each test file. */
const { spawn } = require('node:child_process');
const {
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  unwatchFile,
  watchFile,
  writeFileSync,
} = require('node:fs');
const { tmpdir } = require('node:os');
const path = require('node:path');
const { ROOT, say } = require('../prepare');
const { checkBrowser, checkBubblewrap, checkPostgres, fetchServers } = require('./programs');

const JEST = path.join(ROOT, 'node_modules', 'jest', 'bin', 'jest.js');
const LOGS = path.join(ROOT, '.cache', 'test-logs');

/**
 * Runs the tests that `suite`, `files` and `jestArgs` select. Without `jestArgs`, it shows only the output of failing files.
 * `resultsFile` gets a line for each file that ends. Jest is stopped when `signal` aborts.
 * `onResults` gets the results so far, within a second after a file has ended.
 */
async function runTests({ suite, files, jestArgs = [], nodeFlags, resultsFile, signal, onResults }) {
  checkBrowser();
  checkBubblewrap();
  checkPostgres();
  return inTemporaryFolder(async (folder) => {
    const isQuiet = jestArgs.length === 0;
    const shown = isQuiet ? [path.join(__dirname, 'quiet-reporter.js'), 'summary'] : ['default'];
    const reporters = [...shown, path.join(__dirname, 'results-reporter.js')].map(
      (one) => `--reporters=${one}`,
    );
    const file = resultsFile ?? path.join(folder, 'results.jsonl');
    const before = readResults(file).length;
    const variables = {
      ...(await fetchServers(folder)),
      CADRE_TEST_RESULTS: file,
      CADRE_TEST_LOGS: isQuiet ? LOGS : '',
    };
    if (onResults) watchFile(file, { interval: 500 }, () => onResults(readResults(file).slice(before)));
    const { code, isStopped } = await runJest([...jestArgs, ...reporters], {
      folder,
      suite,
      files,
      variables,
      signal,
      nodeFlags,
    }).finally(() => unwatchFile(file));
    const results = readResults(file).slice(before);
    if (results.length === 0 && !isStopped) say('Jest ended without a result.');
    return { code, isStopped, results };
  });
}

/** Runs Jest with an option such as `--listTests`, which needs no servers. Resolves to its exit code. */
async function answerWithJest(jestArgs, suite) {
  return (await inTemporaryFolder((folder) => runJest(jestArgs, { folder, suite }))).code;
}

/** Returns the lines that `results-reporter.js` has written. A line that a kill has cut off does not count. */
function readResults(file) {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.filter((line) => line.endsWith('}')).map((line) => JSON.parse(line));
}

/** Resolves to Jest's exit code, or 1 if a signal ended Jest. `isStopped`: true after Ctrl-C or an abort. */
function runJest(args, { folder, suite, files, variables, signal, nodeFlags = [] }) {
  const list = path.join(folder, 'files.json');
  writeFileSync(list, JSON.stringify(files?.map((file) => path.join(ROOT, file)) ?? []));
  const filter = files === undefined ? [] : [`--filter=${path.join(__dirname, 'filter.js')}`];
  // Jest names the project, which must stay off standard output. `--selectProjects` takes all values after it.
  const project = suite === undefined ? [] : ['--useStderr', '--selectProjects', suite];
  const child = spawn(process.execPath, [...nodeFlags, JEST, ...filter, ...args, ...project], {
    cwd: ROOT,
    env: { ...process.env, ...variables, CADRE_TEST_FILES: list },
    stdio: 'inherit',
  });
  let isStopped = false;
  const stop = (name) => {
    isStopped = true;
    child.kill(name);
  };
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, stop);
  if (signal?.aborted) stop('SIGTERM');
  signal?.addEventListener('abort', () => stop('SIGTERM'));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ code: code ?? 1, isStopped }));
  });
}

async function inTemporaryFolder(work) {
  const folder = mkdtempSync(path.join(tmpdir(), 'cadre-jest-'));
  try {
    return await work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

module.exports = { answerWithJest, readResults, runTests };
