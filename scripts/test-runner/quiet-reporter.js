/** Prints one line per test file. Only a file that fails shows its output and keeps its log. */
const { existsSync, readFileSync, rmSync } = require('node:fs');
const path = require('node:path');
const { DefaultReporter } = require('@jest/reporters');
const { logOf } = require('./logs');

const SHOWN_LINES = 40;

module.exports = class extends DefaultReporter {
  printTestFileHeader(testPath, config, result) {
    super.printTestFileHeader(
      testPath,
      config,
      result.failureMessage ? result : { ...result, console: undefined },
    );
  }

  onTestResult(test, result, aggregated) {
    super.onTestResult(test, result, aggregated);
    const log = logOf(test.path);
    if (log === undefined || !existsSync(log)) return;
    if (!result.failureMessage) return rmSync(log);
    const end = readFileSync(log, 'utf8').trimEnd().split('\n').slice(-SHOWN_LINES);
    this.log([`  The end of its log, ${path.relative('.', log)}:`, ...end, ''].join('\n    ').trimEnd());
  }
};
