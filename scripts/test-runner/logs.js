/** The output of each test file. A whole suite writes it to the folder in CADRE_TEST_LOGS. */
const { appendFileSync, mkdirSync, rmSync } = require('node:fs');
const path = require('node:path');

const ROOT = path.join(__dirname, '..', '..');

/** Returns the log of a test file, or undefined if this run keeps no logs. */
function logOf(testPath) {
  const folder = process.env.CADRE_TEST_LOGS;
  return folder
    ? path.join(folder, `${path.relative(ROOT, testPath).replaceAll(path.sep, '-')}.log`)
    : undefined;
}

/** Sends the output of this process to the log of a test file. Returns a function that stops that. */
function captureOutput(testPath) {
  const log = logOf(testPath);
  if (log === undefined) return () => undefined;
  mkdirSync(path.dirname(log), { recursive: true });
  rmSync(log, { force: true });
  const writes = [process.stdout, process.stderr].map((stream) => [stream, Reflect.get(stream, 'write')]);
  for (const [stream] of writes) {
    stream.write = (chunk, ...rest) => {
      appendFileSync(log, chunk);
      const written = rest.at(-1);
      if (typeof written === 'function') process.nextTick(written);
      return true;
    };
  }
  return () => {
    for (const [stream, write] of writes) stream.write = write;
  };
}

module.exports = { captureOutput, logOf };
