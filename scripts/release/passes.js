/** The committed record of the long tests that have passed for a version. It outlasts a fix and a change of machine. */
const { existsSync, readFileSync, renameSync, writeFileSync } = require('node:fs');
const path = require('node:path');
const { ROOT } = require('../prepare');
const { listSuite } = require('../test-runner/suites');

const PASSES_FILE = 'test/release-passes.json';

function readRecord() {
  const file = path.join(ROOT, PASSES_FILE);
  if (!existsSync(file)) return undefined;
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch (error) {
    throw new Error(`Expected JSON in ${PASSES_FILE}. Repair the file: ${error.message}`, { cause: error });
  }
}

/** Throws if a run for `version` would replace the passes of another version that is not released yet. */
function checkRecord(version) {
  const recorded = readRecord()?.version;
  if (recorded === undefined || recorded === version) return;
  if (recorded === require(path.join(ROOT, 'package.json')).version) return;
  throw new Error(
    `Expected the version ${recorded}, whose passes are in ${PASSES_FILE}, got ${version}. To start again, delete that file.`,
  );
}

/** Returns the version of Node on which each file has passed. Passes for another version of Cadre do not count. */
function readPasses(version) {
  const record = readRecord();
  return record?.version === version ? record.passes : {};
}

function listWithoutPass(version) {
  const passes = readPasses(version);
  return listSuite('long').filter((file) => passes[file] === undefined);
}

/** Adds the files that have passed. A file with a skipped test has not. */
function recordPasses(version, results) {
  const passes = readPasses(version);
  for (const { file, passed, failed, skipped } of results) {
    if (passed > 0 && failed === 0 && skipped === 0) passes[file] = process.version;
  }
  const files = listSuite('long').filter((file) => passes[file] !== undefined);
  const record = { version, passes: Object.fromEntries(files.map((file) => [file, passes[file]])) };
  // A kill during the write must not damage the record.
  const draft = path.join(ROOT, `${PASSES_FILE}.tmp`);
  writeFileSync(draft, `${JSON.stringify(record, null, 2)}\n`);
  renameSync(draft, path.join(ROOT, PASSES_FILE));
}

module.exports = { PASSES_FILE, checkRecord, listWithoutPass, recordPasses };
