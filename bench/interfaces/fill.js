/** Gives the team the data that the features read. */
const { setTimeout: delay } = require('node:timers/promises');
const { mapConcurrently } = require('../../dist/util/map-concurrently');

/** The usual size of each thing that grows. */
const SIZES = {
  tasks: 20,
  steps: 20,
  calls: 10,
  'waiting tasks': 10,
  approvals: 10,
  rows: 50,
  turns: 10,
  threads: 10,
  entries: 200,
  notes: 10,
  sessions: 1,
};

const USER = { owner: 'ada', tenant: 'acme' };
const AT_ONCE = 8;
/** Time in ms after which the server's list has a task. */
const LIST_DELAY = 2000;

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

/** Returns the `sizes` of the team, the `questions` of the task `approvals`, and an event of `steps` to `forkAt`. */
async function fillTeam(client, scale) {
  const sizes = Object.fromEntries(Object.entries(SIZES).map(([name, size]) => [name, scale * size]));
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
  await delay(LIST_DELAY);
  const questions = (await client.inbox()).filter(({ task }) => task === 'approvals');
  const events = await Array.fromAsync(client.task('steps').events());
  const lastCall = events.findLast(({ type, agent }) => type === 'stepScheduled' && agent === 'booker');
  return { sizes, questions, forkAt: lastCall.number };
}

module.exports = { SIZES, USER, fillTeam, repeat, runTask, runTurn };
