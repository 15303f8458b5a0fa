// Shared parts of the scripts `make-stored.js`.
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { mkdirSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { DatabaseSync } = require('node:sqlite');
const { setTimeout: delay } = require('node:timers/promises');
const { gzipSync } = require('node:zlib');
const { buildSync } = require('esbuild');

const CENTURY_SECONDS = 100 * 365 * 86_400;

/** Prepares an empty site. Returns the variables for its servers and workers, which first run the code in `setup`. */
function prepare(site, setup = '') {
  writeFileSync(site.file('effects.log'), '');
  // Keep the paths and the name of this machine out of the histories.
  // An evaluation hashes all loaded files outside node_modules.
  mkdirSync(site.file('node_modules'));
  const preload = site.file('node_modules/preload.js');
  writeFileSync(preload, `Error.stackTraceLimit = 0; require('node:os').hostname = () => 'host';${setup}`);
  require(preload);
  return { OUTAGE: '1', NODE_OPTIONS: `--require ${preload}` };
}

/** Stops the server from deleting closed workflows, which the tests need at any later date. */
async function keepClosedWorkflows(client) {
  const config = { workflowExecutionRetentionTtl: { seconds: CENTURY_SECONDS } };
  await client.temporal.workflowService.updateNamespace({ namespace: 'default', config });
}

/** Writes the built `cadre/chat` to `built-chat.js` in `folder`. */
function bundleChat(folder) {
  buildSync({
    entryPoints: [require.resolve('cadre/chat')],
    outfile: join(folder, 'built-chat.js'),
    bundle: true,
    format: 'cjs',
    banner: { js: '// `cadre/chat` of the release, bundled by make-stored.js. Do not edit.' },
  });
}

/** The tests open the data at any later date. */
async function assertNoDeadlines({ workflow }) {
  for await (const { workflowId } of workflow.list({ query: 'ExecutionStatus = "Running"' })) {
    const { executionConfig, pendingActivities } = (await workflow.getHandle(workflowId).describe()).raw;
    const limits = [
      executionConfig.workflowRunTimeout,
      ...pendingActivities.map((one) => one.expirationTime),
    ];
    assert.ok(!limits.some((limit) => Number(limit?.seconds) > 0), `${workflowId} has a time limit`);
  }
}

/** Writes plain SQL without comments, psql's commands and the settings of one version. Returns the name of the file. */
function dumpDatabase(site) {
  const args = ['--inserts', '--no-owner', '--no-privileges', site.variables.CADRE_ARTIFACTS];
  const dump = execFileSync(join(process.env.PG_BIN, 'pg_dump'), args, {
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  });
  writeFileSync(site.file('postgres.sql'), dump.replaceAll(/^(?:--|\\|SET |SELECT pg_catalog).*\n+/gm, ''));
  return 'postgres.sql';
}

/** Writes the data of a closed site, and its files `more`, to `archive`. */
function pack(site, archive, more) {
  // Latin-1 keeps every byte, and compresses better than Base64.
  const objects = [...site.bucket.objects].map(([key, bytes]) => [
    key,
    Buffer.from(bytes).toString('latin1'),
  ]);
  writeFileSync(site.file('bucket.json'), JSON.stringify(objects));
  const database = new DatabaseSync(site.file('data/temporal.db'));
  database.exec('PRAGMA wal_checkpoint(TRUNCATE)');
  database.close();
  for (const name of ['server.log', 'server.log.1', 'server.json'])
    rmSync(site.file(`data/${name}`), { force: true });
  const owner = ['--owner=0', '--group=0', '--numeric-owner', '--sort=name', '--mtime=2026-01-01'];
  const content = ['data', 'bucket.json', 'effects.log', ...more];
  execFileSync('tar', [...owner, '-cf', 'stored.tar', ...content], { cwd: site.file('.') });
  writeFileSync(archive, gzipSync(readFileSync(site.file('stored.tar')), { level: 9 }));
  console.log(`Wrote ${archive} from ${site.file('.')}`);
}

function hangs(site, guest) {
  return until(async () => site.effects(guest).includes('hang'));
}

/** Waits until `check` resolves with a truthy value. */
async function until(check) {
  let cause;
  for (const deadline = Date.now() + 300_000; Date.now() < deadline; await delay(500)) {
    try {
      if (await check()) return;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`Not within 300 s: ${check}`, { cause });
}

module.exports = {
  assertNoDeadlines,
  bundleChat,
  dumpDatabase,
  hangs,
  keepClosedWorkflows,
  pack,
  prepare,
  until,
};
