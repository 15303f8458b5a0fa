/** `npm run test:long`, which can stop and continue. It remembers the result of each file on a source tree. */
const { execFileSync } = require('node:child_process');
const { createHash, randomUUID } = require('node:crypto');
const { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } = require('node:fs');
const path = require('node:path');
const { ROOT, say } = require('../prepare');
const { readResults, runTests } = require('./run-tests');

const FOLDER = path.join(ROOT, '.cache', 'test-long');
const RESULTS = path.join(FOLDER, 'results.jsonl');
/** Holds the hash of the source tree, the results from before the last edit, and whether those count. */
const STATE = path.join(FOLDER, 'state.json');
/** Exit code of a run in which nothing failed, but files are left. */
const UNFINISHED = 2;

/** Runs the files that have not passed yet. Returns the exit code, and the last result of each file. */
async function runLongSuite(files, { minutes, keepsPasses, restarts }) {
  const earlier = openResults({ keepsPasses, restarts });
  const before = readProgress(files, earlier);
  const open = [...before.failed, ...before.left];
  if (before.passed.length > 0)
    say(`${count(before.passed)} of ${files.length} passed in earlier runs. --restart forgets that.`);
  list('These files failed in an earlier run, and run again:', before.failed);
  process.env.CADRE_TEST_SKIP_CI = '1';
  const signal = minutes === undefined ? undefined : AbortSignal.timeout(Math.ceil(minutes * 60_000));
  const run = open.length === 0 ? { code: 0 } : await runTests({ files: open, resultsFile: RESULTS, signal });
  const after = readProgress(files, earlier);
  if (signal?.aborted) {
    say(`Stopped after ${minutes} min. The files that were running start again in the next run.`);
    if (run.results.length === 0) say('No file has ended in that time. Give it more minutes.');
  }
  report(after, files);
  return { code: chooseExitCode(after, run), results: after.results };
}

function chooseExitCode({ failed, left }, { code, isStopped }) {
  if (failed.length > 0) return 1;
  if (code !== 0 && !isStopped) return code;
  return left.length > 0 ? UNFINISHED : 0;
}

/** Starts a new list of results if the sources have changed. Returns the results from before that still count. */
function openResults({ keepsPasses, restarts }) {
  if (restarts) rmSync(FOLDER, { recursive: true, force: true });
  const tree = hashTree();
  let state = existsSync(STATE)
    ? JSON.parse(readFileSync(STATE, 'utf8'))
    : { tree, earlier: [], keeps: false };
  if (state.tree !== tree) {
    const earlier = [...(state.keeps ? state.earlier : []), ...readResults(RESULTS)];
    state = { tree, earlier, keeps: false };
    rmSync(RESULTS, { force: true });
    if (earlier.length > 0 && !keepsPasses)
      say(
        'The sources have changed, so all files run again. --keep-passes keeps the passes from before the edit.',
      );
  }
  const keeps = state.keeps || keepsPasses;
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(STATE, JSON.stringify({ ...state, keeps }));
  return keeps ? state.earlier : [];
}

/** Returns a hash of Node's version and of the files that Git does not ignore. Without Git, it is random. */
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
  for (const name of [...new Set(names.split('\0'))].sort()) {
    const file = path.join(ROOT, name);
    if (!statSync(file, { throwIfNoEntry: false })?.isFile()) continue;
    const content = readFileSync(file);
    hash.update(`\0${name}\0${content.length}\0`).update(content);
  }
  return hash.digest('hex');
}

/** Groups the files by their last result. */
function readProgress(files, earlier) {
  const all = [...earlier, ...readResults(RESULTS)];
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

function report({ passed, failed, left, skipped, kept, flaky }, files) {
  list('Left:', left);
  list('Failed:', failed);
  list('All tests were skipped in:', skipped);
  list('Passed only after an earlier failure:', flaky);
  if (kept.length > 0)
    say(`The passes of ${count(kept)} are from before an edit, and were kept by --keep-passes.`);
  say(`${count(passed)} of ${files.length} passed, ${failed.length} failed, ${left.length} left.`);
  if (left.length > 0) say('Run the command again to continue.');
}

function list(heading, files) {
  if (files.length > 0) say([heading, ...files].join('\n  '));
}

function count({ length }) {
  return length === 1 ? '1 file' : `${length} files`;
}

module.exports = { runLongSuite };
