// Makes `built-chat.js` and the archives of `STORES`, or only those named as arguments. Run it in a built checkout of the
// release, as ../README.md describes. `PG_BIN` is the folder of PostgreSQL 15's programs.
const assert = require('node:assert/strict');
const { cpSync, mkdtempSync, writeFileSync } = require('node:fs');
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
const { storeBatches } = require('./store-batches');

// The installation imports this file.
bundleChat(__dirname);

const requireTypeScript = createJiti(__filename);
const { STORES, actFor } = requireTypeScript('./inputs.ts');
const { Installation } = requireTypeScript('./installation.ts');
const { FIRST_HALF, findPosition, reply } = requireTypeScript('./script.ts');

/** The model calls that get no answer, as `AGENT GUEST ANSWER`. */
const STALLED = [
  'librarian mcp-stalls 2',
  'owner vote-late 1',
  'owner vote-open 1',
  'poet doubled-stalls 2',
  'writer cut-stalls 3',
  'writer story-stalls 3',
];

async function store(name) {
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')), name);
  const files = ['guests.csv', 'seen.json', 'team'];
  cpSync(join(__dirname, 'team'), site.file('team'), { recursive: true });
  try {
    await site.startServers(prepare(site));
    await keepClosedWorkflows(site.client);
    const stalled = stallModel(site);
    const worker = await site.startWorker();
    const [tabs, prices] = await Promise.all([
      storeApprovals(site),
      storeKnowledge(site),
      storeStoppedTurn(site),
      storeMemories(site),
      storeWaitingAgents(site),
    ]);
    // From here on, steps hang. The worker must be killed before their attempts time out.
    const [batches, handoff] = await Promise.all([
      storeBatches(site),
      storeHandoffTab(site),
      storeKilledAgents(site),
    ]);
    await Promise.all([storeVotes(site), storeStalledAgents(site)]);
    await until(() => STALLED.every((call) => stalled.has(call)));
    await worker.stop('SIGKILL');
    await assertNoDeadlines(site.client.temporal);
    await Promise.all(['vote-open', 'vote-late'].map(async (id) => assert.ok(await hasTwoBallots(site, id))));
    const doubledLimit = stalled.get('poet doubled-stalls 2').maxOutputTokens;
    const seen = { tabs: { ...tabs, handoff }, prices, batches, doubledLimit };
    writeFileSync(site.file('seen.json'), JSON.stringify(seen));
    if (STORES[name].postgres) files.push(dumpDatabase(site));
  } finally {
    await site.close();
  }
  pack(site, join(__dirname, `${name}.tar.gz`), files);
}

/** Adds the replies that only the release gets. Returns the requests of `STALLED` that have arrived. */
function stallModel(site) {
  const stalled = new Map();
  let isPoetCut = false;
  site.model.becomes((request) => {
    const { agent, guest, answer } = findPosition(request);
    const call = `${agent} ${guest} ${answer}`;
    if (guest === 'stopped-story') return { kind: 'answer', text: 'word '.repeat(3000), pace: 200 };
    if (!STALLED.includes(call)) return reply(request);
    if (agent === 'poet' && !isPoetCut) {
      isPoetCut = true;
      return {
        kind: 'answer',
        text: FIRST_HALF,
        finish: 'length',
        usage: { inputTokens: 100, outputTokens: 10 },
      };
    }
    assert.ok(!stalled.has(call), `The call "${call}" has timed out`);
    stalled.set(call, request);
    return { kind: 'hang' };
  });
  return stalled;
}

/** Returns the messages that each tab shows. */
async function storeApprovals(site) {
  const tabs = {};
  for (const id of ['approved', 'denied', 'deleted']) {
    const tab = site.openTab(id);
    await tab.sendMessage({ text: `guest:${id}-asks` });
    await until(() => tab.hasStatus('waiting'));
    tabs[id] = tab.messages;
  }
  return tabs;
}

/** Returns the prices that a later task reads after two parallel assignments. */
async function storeKnowledge(site) {
  const appraise = (id, room, prices, waits = false) =>
    site.client.start('appraise', { room, prices, waits }, { id });
  await (await appraise('suite', 'suite', [40, 90])).result();
  await (await appraise('attic', 'attic', [20])).result();
  await (await appraise('cellar', 'cellar', [10])).result();
  const waiting = await appraise('cellar-waits', 'cellar', [30, 50], true);
  await until(async () => 'receive' in (await waiting.describe()).state.steps);
  return (await (await appraise('suite-read', 'suite', [])).result()).prices;
}

/** Stops a turn in the middle of its answer. The release keeps the maximum cost of that call in the budgets. */
async function storeStoppedTurn(site) {
  const thread = site.thread('stopped');
  await (await thread.send('guest:stopped-first')).result();
  const tab = site.openTab('stopped', await site.handler.messages({ thread: 'stopped' }));
  void tab.sendMessage({ text: 'guest:stopped-story' });
  await until(() => tab.shown.join('').includes('word word'));
  await tab.connection.cancel('stopped');
  await until(async () => (await thread.openTurns()).length === 0);
  const accounts = await site.client.budgets.list();
  assert.ok(accounts.some(({ account, state }) => account.startsWith('task.') && state.reserved.calls === 1));
}

/** Tasks write these memories, so no thread names their tenant. */
async function storeMemories(site) {
  for (const user of ['ada', 'bob'])
    await (await talk(site, 'concierge', `${user}-learns`, actFor(user))).result();
}

async function storeWaitingAgents(site) {
  await start(site, 'manage', 'delegate-asks');
  await talk(site, 'librarian', 'mcp-asks');
  await until(() => site.client.task('delegate-asks').question('manager.clerk'));
  await until(() => site.client.task('mcp-asks').question('librarian'));
}

/** Returns the messages of a tab with half an answer. */
async function storeHandoffTab(site) {
  const tab = site.openTab('handoff');
  void tab.sendMessage({ text: 'guest:chat-hangs' });
  await hangs(site, 'chat-hangs');
  await until(() => tab.shown.includes('note input-available'));
  return tab.messages;
}

async function storeKilledAgents(site) {
  const tasks = await Promise.all([
    start(site, 'manage', 'delegate-hangs'),
    start(site, 'taxi', 'taxi-hangs'),
    start(site, 'taxi', 'cancelled-hangs'),
    start(site, 'dinner', 'dinner-hangs'),
    start(site, 'tour', 'tour-hangs'),
    talk(site, 'desk', 'handoff-hangs'),
    talk(site, 'librarian', 'mcp-hangs'),
    talk(site, 'writer', 'cut-hangs'),
  ]);
  await Promise.all(tasks.map(({ id }) => hangs(site, id)));
}

async function storeStalledAgents(site) {
  await talk(site, 'librarian', 'mcp-stalls');
  await talk(site, 'poet', 'doubled-stalls');
  await talk(site, 'writer', 'cut-stalls');
  await site.thread('story').send('guest:story-stalls');
}

async function storeVotes(site) {
  for (const id of ['vote-open', 'vote-late']) await start(site, 'decide', id);
  for (const id of ['vote-open', 'vote-late']) await until(() => hasTwoBallots(site, id));
}

async function hasTwoBallots(site, id) {
  const { kind, ballots } = (await site.client.task(id).describe()).state.steps.vote;
  return kind === 'voting' && ballots.length === 2;
}

function start(site, task, guest) {
  return site.client.start(task, { guest }, { id: guest });
}

function talk(site, agent, guest, options) {
  return site.client.start('talk', { agent, guest }, { id: guest, ...options });
}

async function main(names) {
  for (const name of names.length > 0 ? names : Object.keys(STORES)) await store(name);
}

main(process.argv.slice(2)).catch((error) => {
  console.error(error);
  process.exit(1);
});
