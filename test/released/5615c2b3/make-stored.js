// Makes `built-chat.js` and the archives of `STORES`, or only those named as arguments. Run it in a built checkout of the
// release, as ../README.md describes. `PG_BIN` is the folder of PostgreSQL 15's programs.
const { cpSync, mkdtempSync, rmSync, writeFileSync } = require('node:fs');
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

const requireTypeScript = createJiti(__filename);
const { STORES } = requireTypeScript('../d0d9f378/inputs.ts');
const { Installation } = requireTypeScript('./installation.ts');

/** Each of these tasks is stored twice: killed in a tool, and waiting for an approval. */
const TASKS = ['code', 'nested', 'mixed', 'model', 'handoff', 'replaced', 'caught'];

async function store(name) {
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')), name);
  const files = ['seen.json', 'team'];
  cpSync(join(__dirname, 'team'), site.file('team'), { recursive: true });
  try {
    await site.startServers(prepare(site));
    await keepClosedWorkflows(site.client);
    const worker = await site.startWorker();
    const [tab, turns] = await Promise.all([
      storeSummary(site),
      storeGuardedThreads(site),
      storeWaitingTasks(site),
    ]);
    await (await site.start('code-done')).result();
    const { term } = await (await site.start('vote-done')).result();
    // From here on, steps hang. The worker must be killed before their attempts time out.
    turns.hangs = await storeKilledWork(site);
    await worker.stop('SIGKILL');
    await assertNoDeadlines(site.client.temporal);
    writeFileSync(site.file('seen.json'), JSON.stringify({ tab, turns, term }));
    if (STORES[name].postgres) files.push(dumpDatabase(site));
  } finally {
    await site.close();
  }
  // An archive cannot hold the socket of the killed worker.
  rmSync(site.file('data/workers'), { recursive: true, force: true });
  pack(site, join(__dirname, `${name}.tar.gz`), files);
}

/** Returns the messages of the tab of `summary`. */
async function storeSummary(site) {
  for (const turn of ['first', 'second', 'overflows']) await site.say('summary', `guest:summary-${turn}`);
  const tab = site.openTab('summary', await site.handler.messages({ thread: 'summary' }));
  await tab.sendMessage({ text: 'guest:summary-asks' });
  await until(() => tab.hasStatus('waiting'));
  return tab.messages;
}

/** Returns the id of the waiting turn as `asks`. */
async function storeGuardedThreads(site) {
  for (const thread of ['guarded-asks', 'guarded-hangs'])
    await site.say(thread, `guest:${thread}-first card 1111`);
  const { id } = await site.thread('guarded-asks').send('guest:guarded-asks card 2222');
  await until(() => site.findAskingStep(id));
  return { asks: id };
}

async function storeWaitingTasks(site) {
  for (const id of [...TASKS, 'code-cancelled'].map((name) => `${name}-asks`)) {
    await site.start(id);
    await until(() => site.findAskingStep(id));
  }
}

/** Returns the id of the killed turn. */
async function storeKilledWork(site) {
  await site.start('map');
  await hangs(site, 'map-2-hangs');
  const turn = await site.thread('guarded-hangs').send('guest:guarded-hangs card 2222');
  const ids = [...TASKS, 'once'].map((name) => `${name}-hangs`);
  await Promise.all(ids.map((id) => site.start(id)));
  await Promise.all([...ids, 'guarded-hangs'].map((id) => hangs(site, id)));
  // A compensation and an arbiter have less time than the other steps.
  const last = ['caught-undoing', 'vote-hangs'];
  await Promise.all(last.map((id) => site.start(id)));
  await Promise.all(last.map((id) => hangs(site, id)));
  return turn.id;
}

async function main(names) {
  for (const name of names.length > 0 ? names : Object.keys(STORES)) await store(name);
}

main(process.argv.slice(2)).catch((error) => {
  console.error(error);
  process.exit(1);
});
