/** Runs a whole suite, which can stop and continue. It remembers the result of each file on a source tree. */
const { execFileSync } = require('node:child_process');
const { createHash, randomUUID } = require('node:crypto');
const { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } = require('node:fs');
const path = require('node:path');
const { ROOT, say } = require('../prepare');
const { PASSES_FILE } = require('../release/passes');
const { TIMES_FILE } = require('./long-times');
const { readResults, runTests } = require('./run-tests');
const { COMMANDS, listSuite } = require('./suites');

/** Exit code of a run that was stopped, in which nothing failed, but files are left. */
const UNFINISHED = 2;
/** Number of files in the lists of the slowest files and of those that are left. */
const LISTED = 20;

/** Runs the files that have not passed yet. Returns the exit code, and the last result of each file. */
async function runSuite(suite, { minutes, keepsPasses, restarts, nodeFlags }) {
  const files = listSuite(suite);
  const store = locateStore(suite);
  const state = readState(store);
  const hasPassed = readProgress(files, store, state).passed.length === files.length;
  // A suite that has passed has nothing to continue, so a new call asks for a new run.
  const startsAgain = restarts || (hasPassed && !keepsPasses);
  if (startsAgain) rmSync(store.folder, { recursive: true, force: true });
  const opened = openState(store, keepsPasses);
  const before = readProgress(files, store, opened);
  const open = [...before.failed, ...before.left];
  if (before.passed.length > 0)
    say(`Continuing: ${count(before.passed)} of ${files.length} passed in earlier runs.`);
  list('These files failed in an earlier run, and run again:', before.failed);
  const signal = minutes === undefined ? undefined : AbortSignal.timeout(Math.ceil(minutes * 60_000));
  const run =
    open.length === 0
      ? { code: 0, results: [] }
      : await runTests({ suite, files: open, resultsFile: store.results, signal, nodeFlags });
  const after = readProgress(files, store, opened);
  reportSlowest(run.results);
  if (signal?.aborted) {
    say(`Stopped after ${minutes} min. The files that were running start again in the next run.`);
    if (run.results.length === 0) say('No file has ended in that time. Give it more minutes.');
  }
  report(after, files);
  advise(before, after, COMMANDS[suite]);
  return { code: chooseExitCode(after, run), results: after.results };
}

function chooseExitCode({ failed, left }, { code, isStopped }) {
  if (failed.length > 0) return 1;
  if (isStopped) return left.length > 0 ? UNFINISHED : 0;
  if (code !== 0) return code;
  return left.length > 0 ? 1 : 0;
}

function locateStore(suite) {
  const folder = path.join(ROOT, '.cache', 'test-results', suite);
  return { folder, results: path.join(folder, 'results.jsonl'), state: path.join(folder, 'state.json') };
}

/** Returns the hash of the source tree, the results from before the last edit, and whether those count. */
function readState(store) {
  if (!existsSync(store.state)) return { tree: undefined, earlier: [], keeps: false };
  return JSON.parse(readFileSync(store.state, 'utf8'));
}

/** Starts a new list of results if the sources have changed. Returns the state for this run. */
function openState(store, keepsPasses) {
  const tree = hashTree();
  let state = readState(store);
  if (state.tree !== tree) {
    const earlier = [...(state.keeps ? state.earlier : []), ...readResults(store.results)];
    state = { tree, earlier, keeps: false };
    rmSync(store.results, { force: true });
    if (earlier.length > 0 && !keepsPasses)
      say('The sources or the variables of the tests have changed, so all files run again.');
  }
  const opened = { ...state, keeps: state.keeps || keepsPasses };
  mkdirSync(store.folder, { recursive: true });
  writeFileSync(store.state, JSON.stringify(opened));
  return opened;
}

/**
 * Returns a hash of Node's version, of the variables that change the tests, and of the files that Git does not ignore.
 * Without Git, it is random.
 */
function hashTree() {
  let names;
  try {
    const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
    names = execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', stdio: 'pipe', maxBuffer: Infinity });
  } catch {
    say('Git cannot list the sources, so they count as changed in each run.');
    return randomUUID();
  }
  const hash = createHash('sha256').update(process.version);
  const variables = Object.keys(process.env).filter((name) => /^(CI$|CADRE_TEST_)/.test(name));
  for (const name of variables.sort()) hash.update(`\0${name}=${process.env[name]}`);
  for (const name of [...new Set(names.split('\0'))].sort()) {
    // Runs of the long tests write these files, and a suite must still be able to continue.
    if (name === TIMES_FILE || name === PASSES_FILE) continue;
    const file = path.join(ROOT, name);
    if (!statSync(file, { throwIfNoEntry: false })?.isFile()) continue;
    const content = readFileSync(file);
    hash.update(`\0${name}\0${content.length}\0`).update(content);
  }
  return hash.digest('hex');
}

/** Groups the files by their last result. */
function readProgress(files, store, state) {
  const earlier = state.keeps ? state.earlier : [];
  const all = [...earlier, ...readResults(store.results)];
  const last = new Map(
    all.map((result, index) => [result.file, { ...result, isEarlier: index < earlier.length }]),
  );
  const passed = files.filter((file) => last.get(file)?.failed === 0);
  return {
    results: files.flatMap((file) => last.get(file) ?? []),
    passed,
    failed: files.filter((file) => last.get(file)?.failed > 0),
    left: files.filter((file) => !last.has(file)),
    skipped: passed.filter((file) => last.get(file).passed === 0),
    kept: passed.filter((file) => last.get(file).isEarlier),
    flaky: passed.filter((file) => all.some((result) => result.file === file && result.failed > 0)),
  };
}

function reportSlowest(results) {
  const slowest = results.toSorted((a, b) => b.seconds - a.seconds).slice(0, LISTED);
  const total = results.reduce((sum, { seconds }) => sum + seconds, 0);
  list(
    `The slowest files of this run, in seconds (all files together took ${total.toFixed(1)}):`,
    slowest.map(({ file, seconds }) => `${seconds.toFixed(1).padStart(6)}  ${file}`),
  );
}

function report({ passed, failed, left, skipped, kept, flaky }, files) {
  const unlisted = left.length > LISTED ? [`and ${left.length - LISTED} more`] : [];
  list('Left:', [...left.slice(0, LISTED), ...unlisted]);
  list('Failed:', failed);
  list('All tests were skipped in:', skipped);
  list('Passed only after an earlier failure:', flaky);
  if (kept.length > 0)
    say(`The passes of ${count(kept)} are from before an edit, and were kept by --keep-passes.`);
  say(`${count(passed)} of ${files.length} passed, ${failed.length} failed, ${left.length} left.`);
}

/** Says which passes this run has not seen itself, and how to continue. */
function advise(before, after, command) {
  if (before.passed.length > 0)
    say(
      `Not run again: ${count(before.passed)} that passed earlier. \`${command} -- --restart\` runs all files.`,
    );
  if (after.failed.length > 0 || after.left.length > 0)
    say(`To continue, run \`${command}\` again, or \`${command} -- --keep-passes\` after an edit.`);
}

function list(heading, files) {
  if (files.length > 0) say([heading, ...files].join('\n  '));
}

function count({ length }) {
  return length === 1 ? '1 file' : `${length} files`;
}

module.exports = { runSuite };
