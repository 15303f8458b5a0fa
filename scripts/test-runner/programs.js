/** Finds or fetches the programs that tests need. */
const { spawnSync } = require('node:child_process');
const { writeFileSync } = require('node:fs');
const path = require('node:path');
const { findBrowser } = require('../find-browser');
const { say } = require('../prepare');
const { canStartPostgres } = require('./find-postgres');

/** First version of Temporal's server with a worker controller. */
const CONTROLLER_SERVER = '1.31';
const LOADERS = ['/lib64/ld-linux-x86-64.so.2', '/lib/ld-linux-aarch64.so.1'];

/** Without a browser, the tests of the workbench are skipped. CI must not skip them, so there it is an error. */
function checkBrowser() {
  if (findBrowser() !== undefined) return;
  const why = 'there is no Chromium on PATH, nor in CADRE_TEST_BROWSER';
  if (process.env.CI) throw new Error(`The tests of the workbench need a browser: ${why}.`);
  say(`Skipping the tests of the workbench in a browser: ${why}.`);
}

/** The same for the tests of the sandbox for real programs, which only Linux has. */
function checkBubblewrap() {
  const { status, error, stderr } = spawnSync('bwrap', ['--unshare-all', '--ro-bind', '/', '/', 'true']);
  if (status === 0) return;
  const why = error === undefined ? String(stderr).trim() : 'there is no bwrap on PATH';
  if (process.env.CI && process.platform === 'linux')
    throw new Error(`The tests of workspaces need bubblewrap: ${why}.`);
  say(`Skipping the tests of the sandbox bubblewrap: ${why}.`);
}

/** The same for the tests of the stores in PostgreSQL. */
function checkPostgres() {
  if (canStartPostgres()) return;
  const why = 'no server was found. Install PostgreSQL or micromamba, or set PG_BIN to the folder of initdb';
  if (process.env.CI) throw new Error(`Cannot run the tests of PostgreSQL: ${why}.`);
  say(`Skipping the tests of PostgreSQL: ${why}.`);
}

/** Returns the variables that name the servers. `folder`: a temporary folder of this run. */
async function fetchServers(folder) {
  const { fetchTestServerBinary } = require('../../dist/workers/local-server');
  const { cacheFolder } = require('../../dist/storage/folders');
  const options = { cacheFolder: cacheFolder(), say };
  const server = await fetchServer(options);
  return {
    ...server,
    CADRE_TEMPORAL_BINARY: skipChecksum(server.CADRE_TEMPORAL_BINARY, folder),
    CADRE_TEST_SERVER_BINARY: await fetchTestServerBinary(options),
  };
}

/**
 * Fetches a Temporal server. If only an older version is available, the tests of the worker controller are
 * skipped. CI must not skip them, so there it is an error.
 */
async function fetchServer(options) {
  const { fetchServerBinary } = require('../../dist/workers/local-server');
  try {
    return { CADRE_TEMPORAL_BINARY: await fetchServerBinary({ ...options, minServer: CONTROLLER_SERVER }) };
  } catch (error) {
    if (process.env.CI) throw error;
    const binary = await fetchServerBinary(options);
    say(`Skipping the tests of Temporal's worker controller: ${binary} is older than ${CONTROLLER_SERVER}.`);
    return { CADRE_TEMPORAL_BINARY: binary, CADRE_TEST_CONTROLLER: '0' };
  }
}

/**
 * At each start, the server computes a checksum of its executable. conda-forge's has 590 MB, so that is most of
 * the start's CPU time. Returns a script that starts a dynamically linked server through Linux's loader, which then
 * counts as its executable. The script also makes the server collect garbage less often. Returns any other server unchanged.
 */
function skipChecksum(binary, folder) {
  const loader = LOADERS.find((one) => spawnSync(one, ['--verify', binary]).status === 0);
  if (loader === undefined) return binary;
  const script = path.join(folder, 'temporal');
  const command = `exec ${loader} '${binary.replaceAll("'", "'\\''")}' "$@"`;
  writeFileSync(script, `#!/bin/sh\nexport GOGC=400\n${command}\n`, { mode: 0o755 });
  // The temporary folder may forbid programs.
  return spawnSync(script, ['--version']).status === 0 ? script : binary;
}

module.exports = { checkBrowser, checkBubblewrap, checkPostgres, fetchServers };
