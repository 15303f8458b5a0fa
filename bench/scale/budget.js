// Measures a daily budget under many senders, and after a restart of its only worker.
const { randomUUID } = require('node:crypto');
const { join } = require('node:path');
const { Client } = require('@temporalio/client');
const { NativeConnection } = require('@temporalio/worker');
const { Budgets } = require('../../dist/activities/budget/budgets');
const { CadreClient, FileArtifactStore } = require('../../dist/client');
const { TemporalBudgets } = require('../../dist/client/budget/budgets');
const { rotated, summary } = require('../measure');
const { Team } = require('../team');
const { budget, cadre } = require('./budget.config');

const SENDERS = [1, 10, 30];
const ROUND_TIME = 8000;
const CALL = { tokens: 1, microUsd: 1, calls: 1 };

/** Returns `{ rates, firstCallMs }`. `server` is the argument of `withServer`'s callback. */
async function measureBudget(server, rounds) {
  const team = new Team({ ...server, cadre, config: 'scale/budget.config.js' });
  const connection = await NativeConnection.connect({ address: server.address });
  const artifacts = new FileArtifactStore(join(server.folder, 'artifacts'));
  try {
    const worker = await team.start([]);
    const rates = await measureRates(
      new TemporalBudgets(new Client({ connection }), cadre, artifacts),
      rounds,
    );
    const client = new CadreClient(server.temporal, { cadre, artifacts });
    return { rates, firstCallMs: await measureRestart(team, worker, client) };
  } finally {
    await team.kill();
    await connection.close();
  }
}

/** The sizes take turns, because the speed of the machine changes. */
async function measureRates(accounts, rounds) {
  const sizes = SENDERS.map((senders) => ({ senders, times: [], elapsed: 0 }));
  for (let round = 0; round < rounds; round += 1) {
    for (const size of rotated(sizes, round)) {
      const began = performance.now();
      const sending = Array.from({ length: size.senders }, () => sendCalls(accounts, began + ROUND_TIME));
      size.times.push(...(await Promise.all(sending)).flat());
      size.elapsed += performance.now() - began;
    }
  }
  const calls = sizes.reduce((sum, { times }) => sum + times.length, 0);
  const { used } = await accounts.state('cadre');
  if (used.calls !== calls) throw new Error(`The budget has counted ${used.calls} calls instead of ${calls}`);
  return sizes.map(({ senders, times, elapsed }) => ({
    senders,
    perSecond: (1000 * times.length) / elapsed,
    ...summary(times),
  }));
}

/** Reserves and settles calls without a pause, as one worker. Returns the time of each reservation in ms. */
async function sendCalls(accounts, until) {
  const budgets = new Budgets((account, message) => accounts.exchange(account, message), budget);
  const envelope = { root: randomUUID(), step: 'ask', kind: 'act', term: 1, version: 1 };
  const charge = budgets.openCharge({ name: 'desk' }, envelope, new AbortController().signal);
  const times = [];
  while (performance.now() < until) {
    const id = String(times.length);
    const began = performance.now();
    await charge.reserve(id, CALL);
    times.push(performance.now() - began);
    await charge.settle(id, CALL);
  }
  await budgets.settled(Infinity);
  return times;
}

/** Restarts the worker when the account's history is nearly at its longest. */
async function measureRestart(team, worker, client) {
  const runTask = async (name, input) => (await client.start(name, input)).result();
  const askOnce = async () => {
    await runTask('ask', 'Why?');
    return (await client.temporal.workflow.getHandle(`${cadre}.budget.cadre`).describe()).historyLength;
  };
  const lengths = [];
  while (lengths.length < 25) lengths.push(await askOnce());
  const nearlyLongest = Math.max(...lengths) - 15;
  while (lengths.at(-1) < nearlyLongest) lengths.push(await askOnce());
  worker.child.kill('SIGTERM');
  await team.replace(worker);
  await runTask('slow-down', 10);
  const began = performance.now();
  await runTask('ask', 'Why?');
  return performance.now() - began;
}

module.exports = { measureBudget };
