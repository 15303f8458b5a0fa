/** Assigns each test file to the suite that runs it. Paths are relative to the checkout. */
const { existsSync, readFileSync, readdirSync } = require('node:fs');
const path = require('node:path');

const ROOT = path.join(__dirname, '..', '..');

/** The command of each suite. */
const COMMANDS = {
  main: 'npm test',
  system: 'npm run test:system',
  shipped: 'npm run test:shipped',
  long: 'npm run test:long',
};
/** Files that have their own commands: `test:shipped`, `test:real` and `test:stack`. */
const NOT_LONG = /^test\/(shipped\/|real\/|stack\/)/;
/** Files that `npm test` runs although they start a server or a process. */
const MAIN = /^test\/(smoke\/|replay\/|simulation\/short\.)/;
/** The ways in which tests start a server, a browser or a process. */
const STARTS_PROGRAM = [
  /\b(startDevServer|startServerCadre|createTimeSkippingEnvironment|fetchServerBinary|useBrowser)\(/,
  /\b(TestCadre|Postgres)\.create\(/,
  /\b(AgentReplicas|BreakerFleet|Candidates|FunctionCadre|HttpAgentProcess|PostgresServer|RealS3|TeamProcesses)\.start\(/,
  /Cli(Stage)?\.(at|start)\(|new \w*Cli\(/,
  /node:child_process|support\/programs'/,
];

/** Returns the files of a suite: `main`, `system`, `shipped` or `long`. */
function listSuite(suite) {
  const files = readdirSync(path.join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name}`)
    .filter((file) => file.endsWith('.test.ts') && !file.includes('/node_modules/'))
    .sort();
  if (suite === 'shipped') return files.filter((file) => file.startsWith('test/shipped/'));
  if (suite === 'long') return files.filter((file) => !NOT_LONG.test(file) && isLongFile(file));
  return files.filter((file) => !isLongFile(file) && needsSystem(file) === (suite === 'system'));
}

function needsSystem(file) {
  if (MAIN.test(file)) return false;
  const own = listSources(file).filter((source) => !source.startsWith('test/support/'));
  return own.some((source) => STARTS_PROGRAM.some((pattern) => pattern.test(read(source))));
}

function isLongFile(file) {
  return file.endsWith('.long.test.ts');
}

/** Returns a file and the files of `test` that it imports, directly or not. */
function listSources(file) {
  const sources = new Set([file]);
  // The loop also visits the files that it adds.
  for (const one of sources) for (const source of listImports(one)) sources.add(source);
  return [...sources];
}

function listImports(file) {
  return [...read(file).matchAll(/^(?:import|export) (?!type )[^;']* from '(\.[^']*)';/gm)].flatMap(
    ([, specifier]) => {
      const stem = path.posix.join(path.posix.dirname(file), specifier);
      const source = [`${stem}.ts`, `${stem}/index.ts`].find((one) => existsSync(path.join(ROOT, one)));
      return source?.startsWith('test/') ? [source] : [];
    },
  );
}

const texts = new Map();

function read(file) {
  if (!texts.has(file)) texts.set(file, readFileSync(path.join(ROOT, file), 'utf8'));
  return texts.get(file);
}

module.exports = { COMMANDS, listSuite };
