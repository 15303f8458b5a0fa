// Makes the archives of `STORES`, or only those named as arguments. Run it in a built checkout of the release, as ../README.md describes.
const { cpSync, mkdirSync, mkdtempSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { localFolder } = require('cadre/client');
const { createJiti } = require('jiti');
const { hangs, keepClosedWorkflows, pack, prepare, until } = require('../storing');

const requireTypeScript = createJiti(__filename);
const { collect } = requireTypeScript('../client-steps.ts');
const { CASES, CHAT, MAPPED, STORES } = requireTypeScript('./inputs.ts');
const { Installation } = requireTypeScript('./installation.ts');

async function store(name) {
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')), name);
  cpSync(join(__dirname, 'team'), site.file('team'), { recursive: true });
  try {
    await site.startServers(prepare(site));
    await keepClosedWorkflows(site.client);
    const evaluation = await storeEvaluation(site);
    await site.startWorker();
    const [turn, account] = await Promise.all([
      storeThreads(site),
      storeAccount(site),
      storeWorkspace(site),
      storeClerks(site),
      storeCalledTasks(site),
      storeQueue(site),
    ]);
    await Promise.all([storeMap(site), storeThrottle(site)]);
    writeFileSync(site.file('seen.json'), JSON.stringify({ evaluation, turn, account }));
  } finally {
    await site.close();
  }
  pack(site, join(__dirname, `${name}.tar.gz`), ['cases.csv', 'menu', 'seen.json', 'team']);
}

/** Kills `cadre eval` in its third row. Returns the id of the evaluation. */
async function storeEvaluation(site) {
  const rows = CASES.map((guest) => `${guest},greeter served ${guest}\n`);
  writeFileSync(site.file('cases.csv'), `guest,expected\n${rows.join('')}`);
  const command = site.startEvaluation();
  await hangs(site, CASES[2]);
  await command.stop('SIGKILL');
  const workflows = await collect(site.client.temporal.workflow.list());
  return workflows.find(({ type }) => type === 'cadreBatch').workflowId;
}

/** Returns the id of the open turn. */
async function storeThreads(site) {
  const send = (id, guest, options) =>
    site.client.thread(id, CHAT).send(`guest:${guest}`, { id: guest, ...options });
  const finish = async (...message) => (await send(...message)).result();

  await finish('edited', 'edited-learns');
  await finish('edited', 'edited-chats');
  await finish('edited', 'edited-overflows');
  await finish('edited', 'replaced-reserves');
  await finish('edited', 'edited-reserves', { replaces: 'replaced-reserves', undo: true });

  const turn = await send('open', 'open-learns-asks');
  await until(() => turn.question('answer'));
  return turn.id;
}

/** Returns the name of the closed account. The task has used two of its three calls. */
async function storeAccount(site) {
  const { client } = site;
  await waitsForGuest(await start(site, 'visit', 'thrifty', { budget: { calls: 3 } }));
  let status;
  await until(async () => {
    status = (await client.budgets.list()).find(({ task }) => task?.id === 'thrifty');
    return status.state.used.calls === 2;
  });
  // A cancellation closes the account at once, instead of after two minutes.
  const workflow = client.temporal.workflow.getHandle(status.workflow);
  await workflow.cancel();
  await workflow.result();
  return status.account;
}

async function storeWorkspace(site) {
  mkdirSync(site.file('menu'));
  writeFileSync(site.file('menu/soup.txt'), 'Soup\n');
  const input = { guests: ['menu-done', 'menu-asks'], menu: localFolder(site.file('menu')) };
  const task = await site.client.start('edit-menu', input, { id: 'menu' });
  await until(() => task.question('menu-asks'));
  await until(async () => (await task.describe()).state.steps['menu-done'].kind === 'completed');
}

async function storeClerks(site) {
  const asks = await start(site, 'complain', 'clerk-asks');
  await until(() => asks.question('clerk'));
  await (await start(site, 'complain', 'completed')).result();
  const undone = await start(site, 'complain', 'undone');
  await undone.result();
  await (await undone.undo()).result();
}

async function storeCalledTasks(site) {
  for (const guest of ['caller', 'caller-fails']) await waitsForGuest(await start(site, 'visit', guest));
}

async function storeQueue(site) {
  await waitsForGuest(await start(site, 'occupy', 'holder'));
  for (const guest of ['second', 'third'])
    await logs(await start(site, 'occupy', guest), ({ type }) => type === 'queued');
}

async function storeMap(site) {
  await site.client.start('greet-all', { guests: MAPPED.map((guest) => ({ guest })) }, { id: 'map' });
  await hangs(site, MAPPED[2]);
}

/** One step holds the only permit, and another waits on its timer. */
async function storeThrottle(site) {
  await start(site, 'ring', 'line-hangs');
  await hangs(site, 'line-hangs');
  await logs(await start(site, 'ring', 'line-waits'), ({ why }) => why === 'paced');
}

function start(site, task, guest, options) {
  return site.client.start(task, { guest }, { id: guest, ...options });
}

function waitsForGuest(task) {
  return until(async () =>
    Object.keys((await task.describe()).state.steps).some((id) => id.endsWith('receive')),
  );
}

/** Waits until the log of `task` has an event that matches. */
function logs(task, matches) {
  return until(async () => (await collect(task.events())).some(matches));
}

async function main(names) {
  for (const name of names.length > 0 ? names : Object.keys(STORES)) await store(name);
}

main(process.argv.slice(2)).catch((error) => {
  console.error(error);
  process.exit(1);
});
