/** Gives the team the data that the features read. */
const { mkdirSync, statSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { localFolder } = require('../../dist/client');
const { mapConcurrently } = require('../../dist/util/map-concurrently');
const { makeText } = require('../chat/work');

/** The usual size of each thing that grows. */
const SIZES = {
  tasks: 10,
  steps: 10,
  calls: 5,
  'waiting tasks': 10,
  approvals: 10,
  rows: 50,
  turns: 5,
  threads: 10,
  entries: 200,
  notes: 5,
  sessions: 1,
  'tasks with budgets': 3,
  'budgeted calls': 3,
  jobs: 2,
  files: 100,
};

const USER = { owner: 'ada', tenant: 'acme' };
const BUDGET = { money: 10 };
const AT_ONCE = 8;
/** Time in ms after which the server's list has a task. */
const LIST_DELAY = 2000;
const POLL_INTERVAL = 100;

function repeat(count, work, atOnce = AT_ONCE) {
  return mapConcurrently([...Array(count).keys()], atOnce, work);
}

async function runTask(client, task, name, size, options) {
  return (await client.start(task, { name, size }, { id: name, ...options })).result();
}

async function runTurn(client, thread, name, user = USER) {
  const turn = await client.thread(thread, { ...user, agent: 'support' }).send(`${name}: call find 1 times`);
  return turn.result();
}

/** Starts a task, and waits until it asks for `size` approvals. */
async function startWaiting(client, name, size) {
  const task = await client.start('approve', { name, size }, { id: name });
  let asked = 0;
  for await (const { type } of task.events({ follow: true })) {
    if (type === 'approvalRequested') asked += 1;
    if (asked === size) return;
  }
}

/** Waits until `onQuestion` has run `count` times for the task `id`. */
async function waitForHooks(folder, id, count) {
  const file = join(folder, `asked-${id}`);
  while ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) < count) await delay(POLL_INTERVAL);
}

/** Starts a task with a budget, and waits until its model asks to approve the last of `size` writes. */
async function startClosing({ client, folder }, name, size) {
  await client.start('close', { name, size }, { id: name, tenant: USER.tenant, budget: BUDGET });
  await waitForHooks(folder, name, 1);
}

function openJobThread(client) {
  return client.thread('jobs', { ...USER, agent: 'manager' });
}

async function startJob(client, name) {
  return (await openJobThread(client).send(`${name}: call research 1 times`)).result();
}

/** Waits until the agent has reported the end of the last job. */
async function waitForNotice(client) {
  while (!(await openJobThread(client).messages({ limit: 1 }))[0].notice) await delay(POLL_INTERVAL);
}

/** Writes `count` files of about 2 KB into ten subfolders. */
function writeFolder(path, count) {
  for (let index = 0; index < count; index += 1) {
    const part = join(path, `part-${index % 10}`);
    mkdirSync(part, { recursive: true });
    writeFileSync(join(part, `${index}.txt`), `draft\n${makeText(index)}\n`);
  }
}

/** Returns the `questions` of the task `approvals`, and an event of `steps` to `forkAt`. */
async function readTargets(client) {
  await delay(LIST_DELAY);
  const questions = await client.cards('approvals');
  const events = await Array.fromAsync(client.task('steps').events());
  const lastCall = events.findLast(({ type, agent }) => type === 'stepScheduled' && agent === 'booker');
  return { questions, forkAt: lastCall.number };
}

async function fillTeam({ client }, sizes) {
  const scale = sizes.entries / SIZES.entries;
  const { tenant } = USER;
  await Promise.all([
    runTask(client, 'book', 'steps', sizes.steps),
    runTask(client, 'read', 'calls', sizes.calls),
    runTask(client, 'post', 'notes', sizes.notes),
    // One attempt cannot add all entries.
    repeat(scale, (part) => runTask(client, 'learn', `team-${part}`, SIZES.entries), 1),
    repeat(scale, (part) => runTask(client, 'learn', `tenant-${part}`, SIZES.entries, { tenant }), 1),
    startWaiting(client, 'approvals', sizes.approvals),
    repeat(sizes.turns, (turn) => runTurn(client, 'long', `turn-${turn}`), 1),
    repeat(sizes.tasks, (index) => runTask(client, 'refund', `refund-${index}`, 1, { tenant })),
  ]);
  await repeat(sizes['waiting tasks'], (index) => startWaiting(client, `waiting-${index}`, 1));
  await repeat(sizes.threads, (index) =>
    runTurn(client, `chat-${index}`, 'hello', index % 2 === 0 ? USER : { ...USER, tenant: 'globex' }),
  );
  return readTargets(client);
}

/** Adds only the data of `fillTeam` that the rows with encryption read. */
async function fillEncryptedTeam({ client }, sizes) {
  await Promise.all([
    runTask(client, 'book', 'steps', sizes.steps),
    startWaiting(client, 'approvals', sizes.approvals),
    repeat(sizes.turns, (turn) => runTurn(client, 'long', `turn-${turn}`), 1),
    repeat(sizes['waiting tasks'], (index) => startWaiting(client, `waiting-${index}`, 1)),
  ]);
  return readTargets(client);
}

/** Returns the `version` of the workspace that the task `edited` has changed. */
async function fillExtendedTeam(system, sizes) {
  const { client, folder } = system;
  for (const name of ['repo', 'copy-cli', 'copy-client']) writeFolder(join(folder, name), sizes.files);
  const input = { name: 'edited', repo: localFolder(join(folder, 'repo')) };
  const [{ workspace }] = await Promise.all([
    client.start('edit', input, { id: 'edited' }).then((task) => task.result()),
    startClosing(system, 'writes', sizes.calls),
    repeat(sizes['tasks with budgets'], (index) => startClosing(system, `closing-${index}`, 2)),
    repeat(sizes.jobs, (index) => startJob(client, `job-${index}`).then(() => waitForNotice(client)), 1),
  ]);
  await delay(LIST_DELAY);
  return { version: workspace };
}

module.exports = {
  BUDGET,
  SIZES,
  USER,
  fillEncryptedTeam,
  fillExtendedTeam,
  fillTeam,
  openJobThread,
  repeat,
  runTask,
  runTurn,
  startJob,
  waitForHooks,
  waitForNotice,
};
