// Measures what one refresh of the cost on the team's page takes, as the number of ended tasks grows. A task here
// is a terminated workflow with its usage in the memo.
const { setTimeout: delay } = require('node:timers/promises');
const { costQuery, readCost } = require('../dist/client/budget/cadre-cost');
const { TASK_WORKFLOW, USAGE_MEMO, taskQueue } = require('../dist/core/naming/names');
const { TeamCost } = require('../dist/features/workbench/server/team-cost');
const { printTable, summary } = require('./measure');
const { cpuBetween, usage } = require('./peers/accounting');
const { mapConcurrently } = require('./peers/work');
const { withServer } = require('./stack');

const CADRE = 'cadre';
const ROUNDS = 5;
const STARTS_AT_ONCE = 20;
const tokens = { tokens: 3, inputTokens: 2, cachedTokens: 0, outputTokens: 1 };
const memo = { [USAGE_MEMO]: { writer: [{ model: 'm', calls: 1, microUsd: 7, unseen: 0, ...tokens }] } };

function run({ quick }) {
  return withServer({}, async ({ temporal, pid }) => {
    const results = [];
    let ended = 0;
    for (const count of quick ? [200, 2000] : [2000, 20_000]) {
      await addEndedTasks(temporal, ended, count);
      ended = count;
      // A page lists the tasks of the last 30 s again. Without that delay, all tasks here count as older ones.
      const page = new TeamCost(temporal, CADRE, { lag: 0 });
      while ((await page.read('agent')).gaps.coverage?.isLoading);
      const reads = { 'a refresh': () => page.read('agent'), 'all tasks': () => readCost(temporal, CADRE) };
      for (const [name, read] of Object.entries(reads))
        results.push({ count, name, ...(await measure(read, count, pid)) });
    }
    printTable([
      ['ended tasks', 'read', 'p50 ms', 'CPU ms: page', 'CPU ms: server'],
      ...results.map(({ count, name, ms, page, server }) => [
        count,
        name,
        ...[ms, page, server].map(Math.round),
      ]),
    ]);
    return { results };
  });
}

async function addEndedTasks({ workflow }, from, to) {
  const ids = Array.from({ length: to - from }, (_, at) => `task-${from + at}`);
  await mapConcurrently(ids, STARTS_AT_ONCE, async (workflowId) => {
    const task = await workflow.start(TASK_WORKFLOW, { workflowId, taskQueue: taskQueue(CADRE), memo });
    await task.terminate();
  });
  const query = `${costQuery(CADRE)} AND ExecutionStatus != "Running"`;
  while ((await workflow.count(query)).count < to) await delay(1000);
}

async function measure(read, count, pid) {
  const pids = { page: [process.pid], server: [pid] };
  const before = usage(pids);
  const times = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const began = performance.now();
    const { total } = await read();
    times.push(performance.now() - began);
    if (total.calls !== count) throw new Error(`The cost has ${total.calls} of ${count} calls`);
  }
  const { page, server } = cpuBetween(before, usage(pids));
  return { ms: summary(times).p50, page: page / ROUNDS, server: server / ROUNDS };
}

module.exports = { run };
