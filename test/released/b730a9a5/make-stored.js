// Makes `built-chat.js` and the archives of `STORES`, or only those named as arguments. Run it in a built checkout of the
// release, as ../README.md describes. `PG_BIN` is the folder of PostgreSQL 15's programs.
const assert = require('node:assert/strict');
const { cpSync, mkdtempSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { openArtifacts } = require('cadre/client');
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
const { collect } = requireTypeScript('../client-steps.ts');
const { DELETED, IMPORTED, RECALLED, SELECTION, STORES } = requireTypeScript('./inputs.ts');
const { Installation } = requireTypeScript('./installation.ts');
const { findPosition, reply } = requireTypeScript('./script.ts');

async function store(name) {
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')), name);
  const files = ['seen.json', 'team'];
  cpSync(join(__dirname, 'team'), site.file('team'), { recursive: true });
  try {
    await site.startServers(prepare(site));
    await keepClosedWorkflows(site.client);
    const worker = await site.startWorker();
    const [tabs, rehearsal, deletions] = await Promise.all([
      storeTabs(site),
      storeRehearsal(site),
      storeDeletions(site),
      storeImport(site),
      storeWaitingAgents(site),
    ]);
    const [turns, token] = await Promise.all([storeTurns(site), storeUndo(site), storeKilledAgents(site)]);
    tabs.streaming = await storeStreamingTab(site);
    await worker.stop('SIGKILL');
    await assertNoDeadlines(site.client.temporal);
    writeFileSync(site.file('seen.json'), JSON.stringify({ tabs, rehearsal, deletions, turns, token }));
    if (STORES[name].postgres) files.push(dumpDatabase(site));
  } finally {
    await site.close();
  }
  pack(site, join(__dirname, `${name}.tar.gz`), files);
}

/** Returns the messages that each tab shows. */
async function storeTabs(site) {
  const [browser, approval, job] = ['browser', 'approval', 'job'].map((id) => site.openTab(id));
  await browser.sendMessage({ text: 'guest:browser-locates' });
  await approval.sendMessage({ text: 'guest:approval-asks' });
  await job.sendMessage({ text: 'guest:job-starts' });
  await until(() => browser.hasStatus('waiting') && approval.hasStatus('waiting'));
  await until(() => job.jobs[0].approvals.length === 1);
  return { browser: browser.messages, approval: approval.messages, job: job.messages };
}

/** Returns the messages of a tab with half an answer. */
async function storeStreamingTab(site) {
  const tab = site.openTab('streaming');
  void tab.sendMessage({ text: 'guest:streaming-hangs' });
  await hangs(site, 'streaming-hangs');
  await until(() => tab.shown.includes('note input-available'));
  return tab.messages;
}

/** Returns the ids of the running turn and the queued one. */
async function storeTurns(site) {
  await (await send(site, 'busy', 'first')).result();
  const running = await send(site, 'busy', 'running-hangs');
  await hangs(site, 'running-hangs');
  return [running.id, (await send(site, 'busy', 'queued-notes')).id];
}

async function storeImport(site) {
  await site.thread('imported').append(IMPORTED);
  await site.thread('imported').setTitle('The old bill');
}

async function storeDeletions(site) {
  // A deletion finds the ledger through the environment.
  Object.assign(process.env, site.variables);
  const deletions = await Promise.all(DELETED.map((thread) => storeDeletion(site, thread)));
  for (const name of Object.keys(site.variables)) delete process.env[name];
  return deletions;
}

/** Interrupts a deletion before or after it removes the folder of the thread's records. */
async function storeDeletion(site, thread) {
  const turn = await send(site, thread, 'erased-notes');
  await turn.result();
  await until(async () => (await site.thread(thread).openTurns()).length === 0);
  const artifacts = openArtifacts(site.variables);
  const removeRecords = artifacts.removeRecords.bind(artifacts);
  let records;
  artifacts.removeRecords = async (folder) => {
    if (!folder.startsWith('threads/')) return removeRecords(folder);
    records = folder;
    if (thread.endsWith('late')) await removeRecords(folder);
    throw new Error('Interrupted');
  };
  await assert.rejects((await site.connect(artifacts)).delete(thread), /Interrupted/);
  return { thread, turn: turn.id, records };
}

async function storeWaitingAgents(site) {
  for (const [name, agent, guest] of [
    ['complain', 'clerk', 'clerk-asks'],
    ['ring', 'desk', 'desk-asks'],
    ['leave', 'porter', 'porter-asks'],
    ['leave', 'porter', 'cancelled-asks'],
  ]) {
    const task = await start(site, name, guest);
    await until(() => task.question(agent));
    const { request } = site.model.calls.find((call) => findPosition(call.request).guest === guest);
    assert.match(request.messages[0].text, /^Your part of it: $/m);
  }
}

async function storeKilledAgents(site) {
  await start(site, 'complain', 'clerk-hangs');
  await start(site, 'leave', 'porter-hangs');
  await Promise.all([hangs(site, 'clerk-hangs'), hangs(site, 'porter-hangs')]);
}

/** Kills a rehearsal in the third of its four calls. */
async function storeRehearsal(site) {
  await (await start(site, 'complain', 'rehearsed')).result();
  let isReached = false;
  site.model.becomes((request) => {
    const { agent, answer } = findPosition(request);
    if (agent !== 'trainee' || answer < 3) return reply(request);
    isReached = true;
    return { kind: 'hang' };
  });
  const program = site.startRehearsal();
  await Promise.race([program.ready(), until(() => isReached)]);
  await program.stop('SIGKILL');
  const workflows = await collect(site.client.temporal.workflow.list());
  return { id: workflows.find(({ type }) => type === 'cadreBatch').workflowId, killedAt: Date.now() };
}

/** Returns the token of the undo. */
async function storeUndo(site) {
  const { client } = site;
  for (const guest of RECALLED) await (await start(site, 'stay', guest)).result();
  let preview;
  await until(async () => (preview = await client.previewUndo(SELECTION)).runs.length === RECALLED.length);
  await (await start(site, 'stay', 'after-preview')).result();
  await client.undo(SELECTION, { token: preview.token, atOnce: 1 });
  await hangs(site, RECALLED[1]);
  return preview.token;
}

function send(site, thread, guest) {
  return site.thread(thread).send(`guest:${guest}`, { id: guest });
}

function start(site, task, guest) {
  return site.client.start(task, { guest }, { id: guest });
}

async function main(names) {
  for (const name of names.length > 0 ? names : Object.keys(STORES)) await store(name);
}

main(process.argv.slice(2)).catch((error) => {
  console.error(error);
  process.exit(1);
});
