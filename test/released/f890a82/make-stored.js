// Makes `stored.tar.gz`. Run it in a built checkout of the release, as ../README.md describes.
const { execFileSync } = require('node:child_process');
const { mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { gzipSync } = require('node:zlib');
const { openLedger } = require('cadre/worker');
const { createJiti } = require('jiti');
const Database = require('libsql');

const requireTypeScript = createJiti(__filename);
const { WAITING_ROWS, halfDoneBatch, rowsOf } = requireTypeScript('./inputs.ts');
const { Installation } = requireTypeScript('./installation.ts');

const CENTURY_SECONDS = 100 * 365 * 86_400;

async function main() {
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')));
  writeFileSync(site.file('effects.log'), '');
  // Keep the paths and the name of this machine out of the histories.
  const preload = site.file('preload.js');
  writeFileSync(preload, "Error.stackTraceLimit = 0; require('node:os').hostname = () => 'host';");
  require(preload);
  try {
    await site.startServers({ OUTAGE: '1', NODE_OPTIONS: `--require ${preload}` });
    const { workflowService } = site.hotel.temporal;
    // The tests need closed batches, so the server must not delete them.
    const config = { workflowExecutionRetentionTtl: { seconds: CENTURY_SECONDS } };
    await workflowService.updateNamespace({ namespace: 'default', config });
    await site.startWorkers();
    const version = { namespace: 'default', deploymentName: 'annex', buildId: '1' };
    await until(() => workflowService.setWorkerDeploymentCurrentVersion(version));
    await Promise.all([storeTasks(site), storeHalfDoneBatches(site), storeLedger(site)]);
    await storeClosedBatches(site);
  } finally {
    await site.close();
  }
  pack(site);
}

async function storeTasks(site) {
  const { hotel, annex } = site;
  for (const id of ['typed-model', 'typed-question', 'typed-approval'])
    await hotel.start('letter', { guest: id }, { id });
  await hotel.start('survey', { guest: 'Ada' }, { id: 'survey' });
  await hotel.startWorkflow('handleComplaint', { guest: 'code-model' }, { id: 'code-model' });
  await annex.start('letter', { guest: 'function-model' }, { id: 'function-model' });
  for (const guest of ['typed-model', 'code-model', 'function-model']) await hangs(site, guest);
  await until(() => hotel.task('typed-question').question('clerk'));
  await until(() => hotel.task('typed-approval').question('send'));
  await until(() => hotel.task('survey').question('person'));
}

async function storeHalfDoneBatches(site) {
  const store = async (client, id) => {
    const batch = await client.batch(halfDoneBatch(id));
    for (const kind of ['half', 'model']) await hangs(site, `${id}-${kind}`);
    for (const [row, step] of WAITING_ROWS) await until(() => client.task(`${id}.row-${row}`).question(step));
    return batch;
  };
  const [cancelled] = await Promise.all([
    store(site.hotel, 'cancelled'),
    store(site.hotel, 'running'),
    store(site.annex, 'bucket'),
  ]);
  await cancelled.cancel();
  await reaches(cancelled, 'cancelled');
}

async function storeClosedBatches(site) {
  const start = (id, task, rows, more) => site.hotel.batch({ id, task, rows, ...more });
  writeFileSync(site.file('finished.csv'), 'id,guest\ndone,finished-done\nfailed,finished-failed\n');
  await reaches(await start('finished', 'letter', site.file('finished.csv')), 'completed');
  await reaches(
    await start('budget', 'letter', rowsOf('budget', ['refund']), { budget: { calls: 2 } }),
    'failed',
  );
  await reaches(await start('looping', 'booking', [{ guest: 'looping' }]), 'completed');
  const runs = new Set();
  const row = site.hotel.temporal.workflow.getHandle('looping.row-1');
  await until(async () => runs.add((await row.describe()).runId).size >= 3);
}

/** Stores an effect in each state in the bucket's ledger. */
async function storeLedger(site) {
  const ledger = openLedger(site.bucketVariables);
  const effect = (action) => ({ action, agent: 'pay', name: 'charge' });
  for (const action of ['begun', 'settled', 'withdrawn', 'undone']) {
    await ledger.begin(effect(action), { id: 'first', resolutions: 0, attemptAt: 1 });
  }
  await ledger.settle(effect('settled'), { value: 'receipt' });
  await ledger.withdraw(effect('withdrawn'), 'first');
  await ledger.tombstone('undone');
}

function pack(site) {
  // Latin-1 keeps every byte, and compresses better than Base64.
  const objects = [...site.bucket.objects].map(([key, bytes]) => [
    key,
    Buffer.from(bytes).toString('latin1'),
  ]);
  writeFileSync(site.file('bucket.json'), JSON.stringify(objects));
  const database = new Database(site.file('data/temporal.db'));
  database.exec('PRAGMA wal_checkpoint(TRUNCATE)');
  database.close();
  for (const name of ['server.log', 'server.log.1', 'server.json'])
    rmSync(site.file(`data/${name}`), { force: true });
  const owner = ['--owner=0', '--group=0', '--numeric-owner', '--sort=name', '--mtime=2026-01-01'];
  const content = ['data', 'bucket.json', 'effects.log', 'finished.csv'];
  execFileSync('tar', [...owner, '-cf', 'stored.tar', ...content], { cwd: site.file('.') });
  writeFileSync(
    join(__dirname, 'stored.tar.gz'),
    gzipSync(readFileSync(site.file('stored.tar')), { level: 9 }),
  );
  console.log(`Wrote stored.tar.gz from ${site.file('.')}`);
}

function hangs(site, guest) {
  return until(async () => site.effects(guest).includes('hang'));
}

function reaches(batch, status) {
  return until(async () => (await batch.status()).status === status);
}

/** Waits until `check` resolves with a truthy value. */
async function until(check) {
  let cause;
  for (const deadline = Date.now() + 90_000; Date.now() < deadline; await delay(200)) {
    try {
      if (await check()) return;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`Not within 90 s: ${check}`, { cause });
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
