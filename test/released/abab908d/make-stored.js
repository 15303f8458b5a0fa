// Makes the archives of `STORES`, or only those named as arguments. Run it in a built checkout of the release, as ../README.md describes.
const { mkdtempSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { createJiti } = require('jiti');
const { hangs, keepClosedWorkflows, pack, prepare, until } = require('../storing');

const requireTypeScript = createJiti(__filename);
const { collect } = requireTypeScript('../client-steps.ts');
const { BATCH, PHOTO, STORES } = requireTypeScript('./inputs.ts');
const { Installation } = requireTypeScript('./installation.ts');
const { paidCalls, replyInOutage } = requireTypeScript('./script.ts');
const tasks = requireTypeScript('./team/tasks.ts');

async function store(name) {
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')), name);
  try {
    await site.startServers(replyInOutage, prepare(site));
    await keepClosedWorkflows(site.client);
    const worker = await site.startWorker();
    const [threads, scheduled] = await Promise.all([
      storeThreads(site),
      storeSchedules(site),
      storeRuns(site),
      storeModelAgents(site),
    ]);
    const parts = await collect(site.client.task('claude-asks').parts({ follow: false }));
    const account = await storeBatch(site, worker);
    const seen = { ...threads, scheduled, parts, account, at: Date.now() };
    writeFileSync(site.file('seen.json'), JSON.stringify(seen));
  } finally {
    await site.close();
  }
  pack(site, join(__dirname, `${name}.tar.gz`), ['seen.json']);
}

async function storeRuns(site) {
  const scope = { context: { user: 'ada' }, tenant: 'acme', budget: { calls: 10 } };
  const start = async (guest) => {
    const task = await site.client.start('stay', { guest }, { id: guest, ...scope });
    await until(async () => (await task.describe()).state.steps.receive);
    return task;
  };
  const [, asks, , done] = await Promise.all(['run-waits', 'run-asks', 'run-undone', 'run-done'].map(start));
  for (const task of [asks, done]) {
    // More than 200 bytes, so the message is in the artifact store.
    await task.send('paid', 'cash '.repeat(50), { id: 'early' });
    await task.send('arrived', 7);
    await asked(site, task, 'ask');
  }
  await done.answer('ask', 'yes', { hash: (await done.question('ask')).hash });
  await done.result();
  await until(() => site.effects('hook:run-done').includes('end'));
}

async function storeModelAgents(site) {
  const start = (agent, guest) => site.client.start('talk', { agent, guest }, { id: guest });
  await asked(site, await start('clerk', 'gpt-asks'), 'clerk');
  await asked(site, await start('concierge', 'claude-asks'), 'concierge');
  await asked(site, await start('manager', 'manager'), 'manager.clerk');
  const steered = await start('concierge', 'steered-asks');
  await asked(site, steered, 'concierge');
  await steered.say('Be brief.', { id: 'brief' });
  for (const [agent, guest] of [
    ['clerk', 'gpt-refund-hangs'],
    ['auditor', 'auditor-refund-hangs'],
    ['auditor', 'auditor-answer-hangs'],
  ]) {
    await start(agent, guest);
    await hangs(site, guest);
  }
  await start('concierge', 'claude-model-hangs');
  await modelHangs(site, 'claude-model-hangs', 'concierge 4');
}

/** Returns the ids of the open turns. */
async function storeThreads(site) {
  const photo = { files: [new File([Buffer.from(PHOTO, 'base64')], 'room.png', { type: 'image/png' })] };
  const send = (id, guest, options) =>
    site.client
      .thread(id, { agent: 'concierge', budget: { calls: 50 } })
      .send(`guest:${guest}`, { id: guest, ...options });
  const finish = async (...message) => (await send(...message)).result();

  await finish('idle', 'idle-first-chats');
  await finish('idle', 'idle-overflow-1-chats');
  await finish('idle', 'idle-photo-chats', photo);
  await finish('idle', 'idle-handed');

  await finish('summary', 'summary-first');
  await finish('summary', 'summary-overflow-1-chats');
  const summary = await send('summary', 'summary-overflow-2-asks', photo);
  await asked(site, summary, 'answer');
  const queued = await send('summary', 'summary-queued-chats');

  await finish('handoff', 'handoff-first', photo);
  const handoff = await send('handoff', 'handoff-handed-asks');
  await asked(site, handoff, 'answer.clerk');
  return { summary: summary.id, queued: queued.id, handoff: handoff.id };
}

/** Returns the id of a scheduled task. It stays open, so its schedule starts no other task at any later date. */
async function storeSchedules(site) {
  const { client } = site;
  await client.schedules.apply(Object.values(tasks));
  await client.schedules.pause('report');
  await client.temporal.schedule.getHandle('hotel.schedule.inspect').trigger();
  const lastTask = async () =>
    (await client.schedules.list()).find(({ task }) => task === 'inspect')?.lastTask;
  await until(lastTask);
  const id = await lastTask();
  await asked(site, client.task(id), 'ask');
  return id;
}

/** Kills the worker while a budget block is open. A block closes after 10 s. Returns the block's account. */
async function storeBatch(site, worker) {
  await site.client.batch(BATCH);
  await hangs(site, 'row-note-hangs');
  await modelHangs(site, 'row-model-hangs', 'greeter 2');
  await worker.stop('SIGKILL');
  const accounts = await site.client.budgets.list();
  const open = accounts.find(({ state }) => Object.values(state.reservations).some(({ isBlock }) => isBlock));
  if (open === undefined) throw new Error('The batch has no open block. Run this again on an idle machine.');
  return open.account;
}

async function asked(site, task, step) {
  await until(() => task.question(step));
  await until(() => site.effects(`hook:${task.id}`).includes('question'));
}

function modelHangs(site, guest, name) {
  return until(() => paidCalls(site.model.calls).some((call) => call.guest === guest && call.name === name));
}

async function main(names) {
  for (const name of names.length > 0 ? names : Object.keys(STORES)) await store(name);
}

main(process.argv.slice(2)).catch((error) => {
  console.error(error);
  process.exit(1);
});
