// Makes `built-chat.js` and the archives of `STORES`, or only those named as arguments. Run it in a built checkout of the
// release, as ../README.md describes. `PG_BIN` is the folder of PostgreSQL 15's programs.
const assert = require('node:assert/strict');
const { cpSync, mkdtempSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { Replica } = require('cadre/knowledge');
const { createJiti } = require('jiti');
const { storeBatches } = require('../d0d9f378/store-batches');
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
const { BUDGET, Installation } = requireTypeScript('./installation.ts');

/** Each of these tasks is stored twice: killed in a tool, and waiting for an approval. */
const TASKS = ['replaced', 'caught', 'returned', 'idle', 'remembers', 'chain'];
const REPLICAS = ['registrar', 'auditor', 'doorman'].map((agent) => `hotel.agent.${agent}`);

async function store(name) {
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')), name);
  const files = ['guests.csv', 'seen.json', 'team'];
  cpSync(join(__dirname, 'team'), site.file('team'), { recursive: true });
  try {
    await site.startServers(prepare(site));
    await keepClosedWorkflows(site.client);
    const worker = await site.startWorker();
    const [tab] = await Promise.all([storeThreads(site), storeWaitingTasks(site)]);
    const [budget, knowledge] = await Promise.all([storeBudget(site), storeKnowledge(site)]);
    // From here on, steps hang. The worker must be killed before their attempts time out.
    const [batches] = await Promise.all([storeBatches(site), storeKilledTasks(site)]);
    await worker.stop('SIGKILL');
    await assertNoDeadlines(site.client.temporal);
    for (const id of [BUDGET, ...REPLICAS]) {
      const events = await countEvents(site, id);
      console.log(`${id} has ${events} events`);
      assert.ok(events > 120);
    }
    writeFileSync(site.file('seen.json'), JSON.stringify({ tab, budget, batches, ...knowledge }));
    if (STORES[name].postgres) files.push(dumpDatabase(site));
  } finally {
    await site.close();
  }
  pack(site, join(__dirname, `${name}.tar.gz`), files);
}

/** Returns the messages of the tab of `retried`. */
async function storeThreads(site) {
  for (const thread of ['chain', 'remembers']) await site.say(thread, `guest:${thread}-chat`);
  for (const thread of ['failed', 'retried']) {
    await site.say(thread, `guest:${thread}-chat card 1111`);
    await assert.rejects(site.say(thread, `guest:${thread}-fails card 2222`));
  }
  const tab = site.openTab('retried', await site.handler.messages({ thread: 'retried' }));
  await tab.sendMessage({ text: 'guest:retried-asks' });
  await until(() => tab.hasStatus('waiting'));
  return tab.messages;
}

async function storeWaitingTasks(site) {
  for (const name of TASKS) {
    const task = await start(site, `${name}-asks`);
    await until(async () => Object.values(await readSteps(task)).some(({ kind }) => kind === 'asking'));
  }
  for (const id of ['replaced-waits', 'caught-waits']) await storeReceiver(site, id);
}

async function storeReceiver(site, id) {
  const task = await start(site, id);
  await until(async () => 'receive' in (await readSteps(task)));
}

async function storeKilledTasks(site) {
  const ids = [...TASKS, 'replaced-cancelled', 'caught-cancelled'].map((name) => `${name}-hangs`);
  await Promise.all(ids.map((id) => start(site, id)));
  await Promise.all(ids.map((id) => hangs(site, id)));
}

/** Returns the day and the used calls. The release continues a budget as new after 1,000 events. */
async function storeBudget(site) {
  let calls = 0;
  do await site.run('pay', `pay-${++calls}`);
  while ((await countEvents(site, BUDGET)) < 600);
  await until(async () => (await site.readBudget()).used.calls === calls);
  return { day: (await site.readBudget()).day, calls };
}

/** Returns the saved guests and an offline replica. The release continues a replica as new after 300 events. */
async function storeKnowledge(site) {
  await site.run('audit', 'audit-first');
  await site.run('register', 'register-0');
  const guests = ['register-0'];
  const offline = Replica.create('laptop');
  await site.client.knowledge.exchange(offline);
  offline.knowledge.set('guests').add('offline');
  offline.knowledge.counter('visits').increment(1);
  await storeReceiver(site, 'register-waits');
  while (Math.max(...(await Promise.all(REPLICAS.map((id) => countEvents(site, id))))) < 230) {
    guests.push(await site.run('register', `register-${guests.length}`));
    await until(async () => (await site.client.knowledge.check()).agree);
  }
  return { guests, offline };
}

async function countEvents(site, id) {
  return (await site.client.temporal.workflow.getHandle(id).describe()).historyLength;
}

async function readSteps(task) {
  return (await task.describe()).state.steps;
}

/** The first word of `guest` is the name of the task. */
function start(site, guest) {
  return site.client.start(guest.split('-')[0], { guest }, { id: guest });
}

async function main(names) {
  for (const name of names.length > 0 ? names : Object.keys(STORES)) await store(name);
}

main(process.argv.slice(2)).catch((error) => {
  console.error(error);
  process.exit(1);
});
