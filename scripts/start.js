/**
 * `npm start`: installs and builds what is missing, then runs `cadre`. The default command is `cadre run --ui`:
 * `npm start -- "a question"` asks the team. `npm start -- doctor` runs another command.
 */
const { spawnSync } = require('node:child_process');
const path = require('node:path');
const { ROOT, dependenciesAreInstalled, isBuilt } = require('./prepare');

/**
 * Runs the preparation in a separate process, so that the compiler and bundler do not stay in memory. Its
 * output goes to standard error, because standard output belongs to the command.
 */
function prepareApart() {
  // With arguments, the command may need no server, or name another one.
  const mode = process.argv.length === 2 ? ['with-server'] : [];
  const { status } = spawnSync(process.execPath, [path.join(__dirname, 'prepare.js'), ...mode], {
    stdio: ['ignore', 2, 2],
  });
  if (status !== 0) process.exit(status ?? 1);
}

/** Returns the arguments for `cadre`. Adds `run --ui` if the first one is not a command. */
function commandLine([first, ...rest]) {
  const { COMMAND_NAMES } = require(path.join(ROOT, 'dist', 'cli', 'command-table.js'));
  const own = [...COMMAND_NAMES, 'help', '--help', '-h', '--version', '-V'];
  if (first !== undefined && own.includes(first)) return [first, ...rest];
  return ['run', '--ui', ...(first === undefined ? [] : [first, ...rest])];
}

if (process.platform === 'win32')
  process.stderr.write('Windows is not supported, and the development server cannot start there. Use WSL.\n');

if (!dependenciesAreInstalled() || !isBuilt()) prepareApart();

// Run the command in this process, so that standard input and output, signals and the exit code work without
// forwarding.
const main = path.join(ROOT, 'dist', 'cli', 'main.js');
process.argv.splice(1, Number.POSITIVE_INFINITY, main, ...commandLine(process.argv.slice(2)));
require(main);
