// Measures what a workspace costs on a large tree: recording a command, compared with git, and restoring from a bucket.
const assert = require('node:assert');
const { execFile } = require('node:child_process');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { promisify } = require('node:util');
const { putOwned } = require('../dist/storage/copies/owned-store');
const { storeFolder } = require('../dist/storage/folder/store-folder');
const { FolderVersion } = require('../dist/storage/folder/version');
const { openArtifacts } = require('../dist/storage/open-artifacts');
const { MemoryArtifacts } = require('../dist/testing/memory-artifacts');
const { printTable } = require('./measure');
const { withBucket } = require('./real-work/bucket');
const {
  FILES,
  FILE_BYTES,
  LINE,
  asTaskStore,
  changedBy,
  openShell,
  writeTree,
} = require('./workspaces/tree');

const COMMANDS = 500;

/** Counts the requests of a new worker that writes all files of a version into a new sandbox. */
async function countRequests(tree, { variables, take }) {
  const openStore = () => asTaskStore(openArtifacts(variables));
  // The versions are made in memory. A restore reads only the layers and packs of one version, so those are copied.
  const artifacts = new MemoryArtifacts();
  const restore = async ({ parts, reference }) => {
    for (const part of parts) await putOwned(openStore(), await artifacts.get(part));
    const shell = openShell();
    take();
    const version = await FolderVersion.open(openStore(), reference);
    // The command writes an ignored file. So the version is the same only if the sandbox has all its files.
    const after = await shell.run('restored.log', version);
    await shell.close();
    assert.equal(after.version, version);
    const { reads, writes } = take();
    return reads + writes;
  };
  let version = await FolderVersion.open(artifacts, await storeFolder(artifacts, tree));
  const first = await restore(version);
  for (let command = 1; command <= COMMANDS; command += 1) {
    const path = changedBy(command);
    const content = Buffer.concat([await version.read(version.entries.get(path)), Buffer.from(LINE)]);
    version = await version.commit([{ path, kind: 'file', content }]);
  }
  return { first, later: await restore(version) };
}

async function run({ quick }) {
  const rounds = quick ? 30 : COMMANDS;
  const folder = mkdtempSync(join(tmpdir(), 'cadre-bench-workspaces-'));
  try {
    const tree = join(folder, 'tree');
    writeTree(tree);
    const args = [
      join(__dirname, 'workspaces', 'record.js'),
      tree,
      join(folder, 'artifacts'),
      String(rounds),
    ];
    const local = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
    const requests = await withBucket((bucket) => countRequests(tree, bucket), 0);
    printFigures(rounds, local, requests);
    return { rounds, ...local, requests };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function printFigures(rounds, { cadre, git, upload, restore, ...local }, requests) {
  const whole = (value) => Math.round(value).toLocaleString('en');
  printTable([
    [`${whole(FILES)} files of ${FILE_BYTES / 1024} KiB, ${rounds} rounds`, 'measured'],
    ['record a command, p50 ms', whole(cadre.p50)],
    ['`git add -A && git write-tree`, p50 ms', whole(git.p50)],
    ['ratio of the two', (cadre.p50 / git.p50).toFixed(2)],
    ['slowest recording, ms', whole(cadre.max)],
    ['upload, ms', whole(upload.milliseconds)],
    ['first command in a new sandbox, ms', whole(restore.milliseconds)],
    ['stored for the upload, KiB', whole(local.treeBytes / 1024)],
    ['stored per command, KiB', whole(local.bytesPerCommand / 1024)],
    ['memory before the upload, MiB', whole(local.idleMiB)],
    ['peak memory, MiB', whole(local.peakMiB)],
    ['longest delay of the event loop while recording, ms', whole(local.delay)],
    ['longest delay in the upload and the first command, ms', whole(Math.max(upload.delay, restore.delay))],
    ['requests to restore the upload from a bucket', requests.first],
    [`requests to restore after ${COMMANDS} commands`, requests.later],
  ]);
}

module.exports = { run };
