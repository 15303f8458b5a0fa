// Makes `built-chat.js` and the archives of `STORES`, or only those named as arguments. Run it in a built checkout of the
// release, as ../README.md describes. `PG_BIN` is the folder of PostgreSQL 15's programs.
const assert = require('node:assert/strict');
const { mkdtempSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { createJiti } = require('jiti');
const {
  assertNoDeadlines,
  bundleChat,
  dumpDatabase,
  hangs,
  keepClosedWorkflows,
  pack,
  prepare,
  until,
} = require('../storing');

// The installation imports this file.
bundleChat(__dirname);

const { Installation, ROWS, STORES } = createJiti(__filename)('./installation.ts');

/**
 * A question after untrusted text expires after 24 hours, and the tests must answer it at any later date. This code
 * changes that limit in the release's worker. The question of `tip` expires at once.
 */
const CHANGE_LIMIT = `
const changes = {
  'tool-approval.js': ['origin }, ANSWER_WITHIN)', "origin }, tool === 'tip' ? '1 second' : '30000 days')"],
  'ask.js': [' && within <= most', ''],
};
const { prototype } = require('node:module');
const compile = prototype._compile;
prototype._compile = function (source, file, ...rest) {
  const change = changes[require('node:path').basename(file)];
  return compile.call(this, change ? source.replace(...change) : source, file, ...rest);
};`;

const ASKING = [
  'clerk-plain-asks',
  'clerk-trust-asks',
  'clerk-address-asks',
  'clerk-repeat-asks',
  'cashier-unanswered-asks',
  'cashier-picture-asks',
  'host-delegate-asks',
  'patron-partial-asks',
  'maid-replaced-asks',
  'butler-plain-asks',
  'steward-plain-asks',
  'foreman-many-asks',
];
const HANGING = [
  ...['reused', 'denied', 'retried', 'recovered', 'skipped', 'expired'].map((plan) => `clerk-${plan}-hangs`),
  'host-unfinished-hangs',
  'butler-plain-hangs',
  'steward-plain-hangs',
];

async function complete(site, id) {
  await (await site.start(id)).result();
}

function waitsForPerson(site, id) {
  return until(async () => (await site.client.inbox()).some(({ task }) => task === id));
}

async function storeTasks(site) {
  for (const id of ASKING) await site.start(id);
  await site.start('booker-broken-parked');
  await complete(site, 'clerk-recovered-done');
  await assert.rejects(complete(site, 'clerk-skipped-done'), { type: 'StepFailed' });
  for (const id of ['counter-acme-done', 'counter-globex-done']) await complete(site, id);
  await site.start('counter-acme-asks');
  for (const id of [...ASKING, 'counter-acme-asks', 'booker-broken-parked']) await waitsForPerson(site, id);
}

/** Returns the id of a fork that starts before the first call of a completed task. */
async function storeFork(site, id) {
  await complete(site, id);
  let at;
  for await (const { number, type } of site.client.task(id).events())
    if (type === 'stepStarted') at ??= number;
  const fork = await site.client.fork(id, { at: { number: at } });
  await waitsForPerson(site, fork.id);
  return fork.id;
}

/** Returns the messages of a tab whose turn waits for an approval. */
async function storeChats(site) {
  await site.say('unfinished', 'guest:concierge-skipped-first');
  await (await site.thread('replaced').send('guest:concierge-plain-replaced', { id: 'first' })).result();
  const tab = site.openTab('tab');
  await tab.sendMessage({ text: 'guest:concierge-plain-asks' });
  await until(() => tab.hasStatus('waiting'));
  return tab.messages;
}

/** Starts the work in which the worker is killed. Returns the id of the open turn. */
async function startHanging(site) {
  await site.start('foreman-many-hangs');
  await hangs(site, 'foreman-many-hangs');
  const rows = ROWS.map((guest) => ({ guest }));
  await site.client.batch({ id: 'guests', task: 'see-clerk', rows, atOnce: 1, tenant: 'acme' });
  for (const id of [...HANGING, 'teller-interrupted-hangs']) await site.start(id);
  const turn = await site.thread('killed').send('guest:concierge-plain-hangs');
  await until(() => site.answer('clerk-denied-hangs', 'no'));
  for (const guest of [...HANGING, ROWS[1], 'concierge-plain-hangs']) await hangs(site, guest);
  await until(() => site.effects('teller-interrupted-hangs').includes('debit'));
  return turn.id;
}

async function writeArchive(name) {
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')), name);
  const files = ['seen.json'];
  try {
    await site.startServers(prepare(site, CHANGE_LIMIT));
    await keepClosedWorkflows(site.client);
    const worker = await site.startWorker();
    const [, tab, agent, tool] = await Promise.all([
      storeTasks(site),
      storeChats(site),
      storeFork(site, 'payer-none-forked'),
      storeFork(site, 'clerk-plain-forked'),
    ]);
    // From here on, steps hang. The worker must be killed before their attempts time out.
    const turn = await startHanging(site);
    await worker.stop('SIGKILL');
    await assertNoDeadlines(site.client.temporal);
    writeFileSync(site.file('seen.json'), JSON.stringify({ tab, turn, forks: { agent, tool } }));
    if (STORES[name].postgres) files.push(dumpDatabase(site));
  } finally {
    await site.close();
  }
  // An archive cannot hold the socket of the killed worker.
  rmSync(site.file('data/workers'), { recursive: true, force: true });
  pack(site, join(__dirname, `${name}.tar.gz`), files);
}

async function main(names) {
  for (const name of names.length > 0 ? names : Object.keys(STORES)) await writeArchive(name);
}

main(process.argv.slice(2)).catch((error) => {
  console.error(error);
  process.exit(1);
});
