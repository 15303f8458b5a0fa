/**
 * `npm run release -- VERSION` sets the version, raises the generation, dates the changelog and marks the patches as released.
 * It refuses while a file of `test:long` lacks a pass for that version. It publishes and commits nothing.
 *
 * With `--test`, it runs the files that lack a pass instead. `--minutes N` stops that run, and the next one continues.
 */
const { parseArgs } = require('node:util');
const { endWithParent } = require('./end-with-parent');
const { exitOnFailure, prepare, say } = require('./prepare');
const { PASSES_FILE, checkRecord, listWithoutPass, recordPasses } = require('./release/passes');
const { checkVersion, setVersion } = require('./release/set-version');
const { recordTimes } = require('./test-runner/long-times');
const { parseOptions } = require('./test-runner/options');
const { runTests } = require('./test-runner/run-tests');

/** Exit code of a run that was stopped, in which nothing failed, but files are left. */
const UNFINISHED = 2;

/** Returns the exit code. */
async function main(args) {
  const options = { test: { type: 'boolean' }, minutes: { type: 'string' } };
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  const version = positionals.join(' ');
  checkVersion(version);
  if (values.minutes !== undefined && !values.test) throw new Error('--minutes applies only with --test.');
  if (!values.test) return release(version);
  const { minutes } = parseOptions(values.minutes === undefined ? [] : ['--minutes', values.minutes]);
  return runMissingTests(version, minutes);
}

function release(version) {
  if (reportMissingPasses(version)) return 1;
  const changed = setVersion(version);
  say(['Changed:', ...changed].join('\n  '));
  say(`The version is ${version}. Run \`bash .ci/run\`, and commit. Nothing was published.`);
  return 0;
}

async function runMissingTests(version, minutes) {
  checkRecord(version);
  const files = listWithoutPass(version);
  let run = { results: [], isStopped: false };
  if (files.length > 0) {
    await prepare();
    // With CI, a test fails instead of being skipped if a program that it needs is missing.
    Object.assign(process.env, { CI: 'true', CADRE_TEST_LONG: '1' });
    const signal = minutes === undefined ? undefined : AbortSignal.timeout(Math.ceil(minutes * 60_000));
    const record = (results) => {
      recordPasses(version, results);
      recordTimes(results);
    };
    run = await runTests({ suite: 'long', files, signal, onResults: record });
    record(run.results);
    say(`Commit ${PASSES_FILE} to keep the passes.`);
  }
  const failed = run.results.filter((result) => result.failed > 0).map(({ file }) => file);
  const skipped = run.results.filter((result) => result.skipped > 0).map(({ file }) => file);
  const isMissing = reportMissingPasses(version);
  if (skipped.length > 0) say(['These files have skipped tests:', ...skipped].join('\n  '));
  if (failed.length > 0) say(['Failed:', ...failed].join('\n  '));
  if (isMissing) return run.isStopped && failed.length === 0 ? UNFINISHED : 1;
  say(`All long tests have passed. \`npm run release -- ${version}\` sets the version.`);
  return 0;
}

/** Returns true if any file lacks a pass. */
function reportMissingPasses(version) {
  const files = listWithoutPass(version);
  if (files.length === 0) return false;
  say([`These long tests lack a pass for ${version} (${files.length}):`, ...files].join('\n  '));
  say(`To run them: npm run release -- ${version} --test`);
  return true;
}

endWithParent();
exitOnFailure(main(process.argv.slice(2)).then((code) => (process.exitCode = code)));
