/** Stores the seconds of each long test file, so that a fresh clone can run the cheap ones first. */
const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const path = require('node:path');

const ROOT = path.join(__dirname, '..', '..');
const TIMES_FILE = 'test/long-times.json';

function readTimes() {
  const file = path.join(ROOT, TIMES_FILE);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
}

/** Updates the times of the files that have passed, and drops those of deleted files. */
function recordTimes(results) {
  const times = readTimes();
  for (const { file, seconds, passed, failed } of results) {
    if (passed > 0 && failed === 0) times[file] = Math.ceil(seconds);
  }
  const files = Object.keys(times).filter((file) => existsSync(path.join(ROOT, file)));
  writeFileSync(path.join(ROOT, TIMES_FILE), `${JSON.stringify(times, files.sort(), 2)}\n`);
}

module.exports = { TIMES_FILE, readTimes, recordTimes };
