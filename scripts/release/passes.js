/** The committed record of the long tests that have passed for a version. It outlasts a fix and a change of machine. */
const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const path = require('node:path');
const { ROOT } = require('../prepare');
const { listSuite } = require('../test-runner/suites');

const PASSES_FILE = 'test/release-passes.json';

/** Returns the version of Node on which each file has passed. Passes for another version of Cadre do not count. */
function readPasses(version) {
  const file = path.join(ROOT, PASSES_FILE);
  const record = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
  return record?.version === version ? record.passes : {};
}

function listWithoutPass(version) {
  const passes = readPasses(version);
  return listSuite('long').filter((file) => passes[file] === undefined);
}

/** Adds the files that have passed. A file whose tests were all skipped has not. */
function recordPasses(version, results) {
  const passes = readPasses(version);
  for (const { file, passed, failed } of results) {
    if (passed > 0 && failed === 0) passes[file] = process.version;
  }
  const files = listSuite('long').filter((file) => passes[file] !== undefined);
  const record = { version, passes: Object.fromEntries(files.map((file) => [file, passes[file]])) };
  writeFileSync(path.join(ROOT, PASSES_FILE), `${JSON.stringify(record, null, 2)}\n`);
}

module.exports = { PASSES_FILE, listWithoutPass, recordPasses };
