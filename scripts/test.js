/**
 * `npm test`: installs and builds what is missing, fetches the servers for the tests, and runs Jest. The last line on
 * standard output is `N passed, N failed`, with `, N skipped` if tests were skipped.
 *
 * Without arguments for Jest, it runs a whole suite: the main one, `--system` or `--long`. With them, they select the
 * tests, and `--long` adds all rounds and the long tests.
 */
const { endWithParent } = require('./end-with-parent');
const { exitOnFailure, prepare, say } = require('./prepare');
const { runLongSuite } = require('./test-runner/long-suite');
const { parseOptions } = require('./test-runner/options');
const { answerWithJest, runTests } = require('./test-runner/run-tests');
const { listSuite } = require('./test-runner/suites');

const LEFT_OUT_OF_LONG = [
  'the simulation with 100,000 schedules (npm run test:simulation)',
  'the fleet with 2,000 tasks (npm run test:fleet)',
  'the real stack (npm run test:stack)',
];
const LEFT_OUT = {
  main: [
    'most tests that start a server or a process (npm run test:system)',
    'the installed package and its function (npm run test:shipped)',
    'long tests, with many kills and random rounds (npm run test:long)',
    ...LEFT_OUT_OF_LONG,
  ],
  system: [],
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
  if (suite === 'long') process.env.CADRE_TEST_LONG = '1';
  if (jestArgs.some((arg) => /^--(help|version|listTests|showConfig|clearCache)$/.test(arg)))
    return answerWithJest(jestArgs, selectFiles(options));
  const isWhole = jestArgs.length === 0;
  const { code, results } =
    isWhole && suite === 'long'
      ? await runLongSuite(listSuite(suite), options)
      : await runTests({ jestArgs, files: selectFiles(options), nodeFlags: NODE_FLAGS[suite] });
  if (isWhole) for (const line of LEFT_OUT[suite]) say(`Left out: ${line}`);
  const [passed, failed, skipped] = ['passed', 'failed', 'skipped'].map((count) =>
    results.reduce((sum, result) => sum + result[count], 0),
  );
  process.stdout.write(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}\n`);
  return code === 0 && (failed > 0 || passed === 0) ? 1 : code;
}

/** Returns the files among which Jest chooses, or undefined for all. Arguments narrow `--system`, and replace other suites. */
function selectFiles({ suite, jestArgs }) {
  return suite === 'system' || jestArgs.every((arg) => arg === '--listTests') ? listSuite(suite) : undefined;
}

endWithParent();
exitOnFailure(main(process.argv.slice(2)).then((code) => (process.exitCode = code)));
