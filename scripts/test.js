/**
 * `npm test`: installs and builds what is missing, fetches the servers for the tests, and runs Jest. The last line on
 * standard output is `N passed, N failed`, with `, N skipped` if tests were skipped.
 *
 * Without arguments for Jest, it runs a whole suite: the main one, `--system`, `--shipped` or `--long`. With them, they
 * select the tests, and `--long` adds the long files. `--soak` gives each test its large size.
 * `--trip` makes `npm run test:real` run the README's team.
 */
const { endWithParent } = require('./end-with-parent');
const { exitOnFailure, prepare, say } = require('./prepare');
const { recordTimes } = require('./test-runner/long-times');
const { parseOptions } = require('./test-runner/options');
const { runSuite } = require('./test-runner/run-suite');
const { answerWithJest, runTests } = require('./test-runner/run-tests');

const LEFT_OUT_OF_LONG = [
  'the simulation with 100,000 schedules (npm run test:simulation)',
  'the fleet with 2,000 tasks (npm run test:fleet)',
  'a real model (npm run test:real)',
  'the real stack (npm run test:stack)',
];
const LEFT_OUT = {
  main: [
    'most tests that start a server or a process (npm run test:system)',
    'the installed package and its function (npm run test:shipped)',
    'the long tests (npm run test:long)',
    ...LEFT_OUT_OF_LONG,
  ],
  system: [],
  shipped: [],
  long: ['the tests that CI runs (bash .ci/run)', ...LEFT_OUT_OF_LONG],
};

/**
 * A larger young generation saves the system tests about a tenth of Jest's CPU time. Other suites keep the default, because
 * some of their tests measure the memory of the process.
 */
const NODE_FLAGS = { system: ['--min-semi-space-size=64', '--max-semi-space-size=64'] };

/** Returns the exit code. */
async function main(args) {
  const options = parseOptions(args);
  await prepare();
  const { suite, jestArgs } = options;
  if (suite === 'long' || suite === 'shipped') process.env.CADRE_TEST_LONG = '1';
  if (options.soaks) process.env.CADRE_TEST_SOAK = '1';
  if (options.runsTrip) process.env.CADRE_TEST_TRIP = '1';
  if (jestArgs.some((arg) => /^--(help|version|listTests|showConfig|clearCache)$/.test(arg)))
    return answerWithJest(jestArgs, selectSuite(options));
  const isWhole = jestArgs.length === 0;
  const nodeFlags = NODE_FLAGS[suite];
  const { code, results } = isWhole
    ? await runSuite(suite, { ...options, nodeFlags })
    : await runTests({ jestArgs, suite: selectSuite(options), nodeFlags });
  if (isWhole && suite === 'long' && !options.soaks) recordTimes(results);
  if (isWhole) for (const line of LEFT_OUT[suite]) say(`Left out: ${line}`);
  const [passed, failed, skipped] = ['passed', 'failed', 'skipped'].map((count) =>
    results.reduce((sum, result) => sum + result[count], 0),
  );
  process.stdout.write(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}\n`);
  return code === 0 && (failed > 0 || passed === 0) ? 1 : code;
}

/**
 * Returns the suite in which Jest chooses, or undefined for all. Arguments narrow `--system` and `--shipped`, and replace
 * the other suites.
 */
function selectSuite({ suite, jestArgs }) {
  const isNarrowed = suite === 'system' || suite === 'shipped';
  return isNarrowed || jestArgs.every((arg) => arg === '--listTests') ? suite : undefined;
}

endWithParent();
exitOnFailure(main(process.argv.slice(2)).then((code) => (process.exitCode = code)));
