/** The tree of the benchmark, and a shell and a store like those of a worker. */
const { appendFileSync, mkdirSync, writeFileSync } = require('node:fs');
const { randomBytes } = require('node:crypto');
const { dirname, join } = require('node:path');
const { LocalSession } = require('../../dist/models/workspace/sandboxes/local-session');
const { Shell } = require('../../dist/models/workspace/shell');
const { withOwners } = require('../../dist/storage/copies/owned-store');

const FILES = 10_000;
const FILE_BYTES = 4096;
const IGNORED = 'node_modules/\ndist/\ncoverage/\n.cache/\n.env\n.env.*\n*.log\n*.tsbuildinfo\n';
const LINE = '// changed\n';
const OWNER = { namespace: 'default', cadre: 'bench', id: 'task' };

const pathOf = (index) => `package-${index % 25}/folder-${index % 500}/file-${index}.js`;

/** Returns the file that a command changes. The step is prime, so all commands change different files. */
const changedBy = (command) => pathOf((command * 7919) % FILES);

function writeTree(root) {
  for (let index = 0; index < FILES; index += 1) {
    const file = join(root, pathOf(index));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, randomBytes(FILE_BYTES / 2).toString('hex'));
  }
  writeFileSync(join(root, '.gitignore'), IGNORED);
}

/** Returns the store as a worker has it: the running task owns a copy of everything that it writes. */
const asTaskStore = (store) => withOwners(store, async () => OWNER);

/**
 * Returns a shell with the folders that both local sandboxes use. Its command is the path of a file, to which it appends
 * a line. `onCommand` receives the duration of that in ms.
 */
function openShell(onCommand = () => undefined) {
  const append = async ({ files }, { command }) => {
    const began = performance.now();
    appendFileSync(join(files, command), LINE);
    onCommand(performance.now() - began);
    return 0;
  };
  return new Shell(
    { sandbox: () => LocalSession.open(append), network: false, timeLimit: 60_000 },
    { signal: new AbortController().signal, log: console },
  );
}

module.exports = { FILES, FILE_BYTES, LINE, asTaskStore, changedBy, openShell, writeTree };
