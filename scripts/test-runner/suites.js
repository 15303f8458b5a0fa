/** The suites of tests. A file's name says which one runs it: `NAME.SUITE.test.ts`, or `NAME.test.ts` for `main`. */
const { readdirSync } = require('node:fs');
const path = require('node:path');

const ROOT = path.join(__dirname, '..', '..');

/** The command of each suite. Each is a project in jest.config.js. */
const COMMANDS = {
  main: 'npm test',
  system: 'npm run test:system',
  shipped: 'npm run test:shipped',
  long: 'npm run test:long',
  stack: 'npm run test:stack',
  real: 'npm run test:real',
};

/** Returns the pattern for the paths of a suite's files. */
function toPattern(suite) {
  const suffix = suite === 'main' ? `(?<!\\.(${Object.keys(COMMANDS).join('|')}))` : `\\.${suite}`;
  return new RegExp(`${suffix}\\.test\\.ts$`);
}

/** Returns the files of a suite, relative to the checkout. */
function listSuite(suite) {
  const pattern = toPattern(suite);
  return readdirSync(path.join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name}`)
    .filter((file) => pattern.test(file) && !file.includes('/node_modules/'))
    .sort();
}

module.exports = { COMMANDS, listSuite, toPattern };
