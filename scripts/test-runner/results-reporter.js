/** Appends a line to the file in CADRE_TEST_RESULTS when a test file ends, so that an interrupted run keeps it. */
const { appendFileSync } = require('node:fs');
const path = require('node:path');

module.exports = class {
  onTestResult({ path: file, context }, result) {
    const line = {
      file: path.relative(context.config.rootDir, file),
      passed: result.numPassingTests,
      // A file that could not run, or whose `afterAll` threw, counts as one failure.
      failed: result.numFailingTests + (result.testExecError ? 1 : 0),
      skipped: result.numPendingTests + result.numTodoTests,
      seconds: result.perfStats.runtime / 1000,
    };
    appendFileSync(process.env.CADRE_TEST_RESULTS, `${JSON.stringify(line)}\n`);
  }
};
