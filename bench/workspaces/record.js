// Records commands with Cadre and with git in turns. It is a separate process, so that its peak memory is its own.
const assert = require('node:assert');
const { execFile } = require('node:child_process');
const { appendFileSync, readdirSync, statSync } = require('node:fs');
const { join } = require('node:path');
const { setTimeout: pause } = require('node:timers/promises');
const { promisify } = require('node:util');
const { FileArtifactStore } = require('../../dist/storage/artifact-store');
const { listDifferences } = require('../../dist/storage/folder/entries');
const { storeFolder } = require('../../dist/storage/folder/store-folder');
const { FolderVersion } = require('../../dist/storage/folder/version');
const { rotated, summary } = require('../measure');
const { LINE, asTaskStore, changedBy, openShell } = require('./tree');

const WARMUPS = 5;

/** Returns the result of `work`, its duration, and the longest gap between the ticks of a timer of 1 ms. */
async function watch(work) {
  let [last, delay] = [performance.now(), 0];
  const began = last;
  const timer = setInterval(() => {
    delay = Math.max(delay, performance.now() - last);
    last = performance.now();
  }, 1);
  const result = await work();
  const milliseconds = performance.now() - began;
  await pause(1);
  clearInterval(timer);
  return { result, milliseconds, delay };
}

function sumSizes(folder) {
  const found = readdirSync(folder, { recursive: true }).map((path) => statSync(join(folder, path)));
  return found.reduce((sum, stats) => sum + (stats.isFile() ? stats.size : 0), 0);
}

const peakMiB = () => process.resourceUsage().maxRSS / 1024;

async function measure(tree, folder, rounds) {
  const idleMiB = peakMiB();
  const env = { PATH: process.env.PATH, GIT_CONFIG_GLOBAL: '/dev/null', GIT_CONFIG_NOSYSTEM: '1' };
  const inTree = (script) => promisify(execFile)('sh', ['-c', script], { cwd: tree, env });
  const { stdout } = await inTree('git --version && git init -q && git add -A && git write-tree');
  const artifacts = asTaskStore(new FileArtifactStore(folder));
  const { result: uploaded, ...upload } = await watch(() => storeFolder(artifacts, tree));
  const treeBytes = sumSizes(folder);

  let commandMs = 0;
  const shell = openShell((milliseconds) => (commandMs = milliseconds));
  const { result: first, ...restore } = await watch(async () =>
    shell.run(changedBy(0), await FolderVersion.open(artifacts, uploaded)),
  );
  let { version } = first;
  const [cadre, git, delays] = [[], [], []];
  const withCadre = async (path) => {
    const before = version;
    const { milliseconds, delay } = await watch(async () => {
      ({ version } = await shell.run(path, before));
      return version.reference;
    });
    assert.deepEqual(listDifferences(before.entries, version.entries), [path]);
    cadre.push(milliseconds - commandMs);
    delays.push(delay);
  };
  const withGit = async (path) => {
    appendFileSync(join(tree, path), LINE);
    git.push((await watch(() => inTree('git add -A && git write-tree'))).milliseconds);
  };
  try {
    for (let round = 1; round <= WARMUPS + rounds; round += 1)
      for (const record of rotated([withCadre, withGit], round)) await record(changedBy(round));
  } finally {
    await shell.close();
  }
  return {
    gitVersion: stdout.split('\n')[0],
    upload,
    restore,
    cadre: summary(cadre.slice(WARMUPS)),
    git: summary(git.slice(WARMUPS)),
    delay: Math.max(...delays),
    idleMiB,
    peakMiB: peakMiB(),
    treeBytes,
    bytesPerCommand: (sumSizes(folder) - treeBytes) / (1 + WARMUPS + rounds),
  };
}

const [tree, folder, rounds] = process.argv.slice(2);
measure(tree, folder, Number(rounds)).then(
  (figures) => console.log(JSON.stringify(figures)),
  (error) => {
    console.error(error);
    process.exitCode = 1;
  },
);
