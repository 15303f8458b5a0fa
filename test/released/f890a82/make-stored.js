// Makes `stored.tar.gz`. Run it in a built checkout of the release, as ../README.md describes.
const { mkdtempSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { openLedger } = require('cadre/worker');
const { createJiti } = require('jiti');
const { hangs, keepClosedWorkflows, pack, prepare, until } = require('../storing');

const requireTypeScript = createJiti(__filename);
const { WAITING_ROWS, halfDoneBatch, rowsOf } = requireTypeScript('./inputs.ts');
const { Installation } = requireTypeScript('./installation.ts');

async function main() {
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')));
  try {
    await site.startServers(prepare(site));
    await keepClosedWorkflows(site.hotel);
    const { workflowService } = site.hotel.temporal;
    await site.startWorkers();
    const version = { namespace: 'default', deploymentName: 'annex', buildId: '1' };
    await until(() => workflowService.setWorkerDeploymentCurrentVersion(version));
    await Promise.all([storeTasks(site), storeHalfDoneBatches(site), storeLedger(site)]);
    await storeClosedBatches(site);
  } finally {
    await site.close();
  }
  pack(site, join(__dirname, 'stored.tar.gz'), ['finished.csv']);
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

function reaches(batch, status) {
  return until(async () => (await batch.status()).status === status);
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
