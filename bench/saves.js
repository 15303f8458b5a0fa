// Measures how many tasks per second can save a change to knowledge. Each task increments a counter.
const { strictEqual } = require('node:assert');
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam } = require('../dist');
const { printTable } = require('./measure');
const { mapConcurrently } = require('./peers/work');
const { withStack } = require('./stack');

const AT_ONCE = 20;
const CASES = [
  { title: 'no change to knowledge', saves: false, replicas: 1 },
  { title: 'one replica', saves: true, replicas: 1 },
  { title: 'four replicas', saves: true, replicas: 4 },
];

function defineClerkTeam({ saves, replicas }) {
  const common = { description: 'Counts', input: z.object({ reads: z.boolean() }) };
  const clerk = defineAgent({
    ...common,
    name: 'clerk',
    output: z.number().nullable(),
    memory: { replicas },
    act({ reads }, { knowledge }) {
      if (reads) return knowledge.counter('orders').value();
      if (saves) knowledge.counter('orders').increment(1);
      return null;
    },
  });
  const count = defineTask({ ...common, name: 'count', run: (input, { call }) => call(clerk, input) });
  return defineTeam({ agents: [clerk], tasks: [count] });
}

/** Returns the completed tasks per second. Throws if a change is missing. */
function measure(one, tasks) {
  return withStack(defineClerkTeam(one), async ({ client }) => {
    const runTask = async (reads) => (await client.start('count', { reads })).result();
    const runTasks = (length) => mapConcurrently(Array.from({ length }), AT_ONCE, () => runTask(false));
    await runTasks(AT_ONCE);
    const began = performance.now();
    await runTasks(tasks);
    const perSecond = tasks / ((performance.now() - began) / 1000);
    // Several replicas agree only after their gossip.
    if (one.saves && one.replicas === 1) strictEqual(await runTask(true), AT_ONCE + tasks);
    return perSecond;
  });
}

async function run({ quick }) {
  const cases = [];
  for (const one of CASES) cases.push({ ...one, perSecond: await measure(one, quick ? 40 : 300) });
  printTable([
    [`${AT_ONCE} tasks at once`, 'tasks per second'],
    ...cases.map(({ title, perSecond }) => [title, perSecond.toFixed(1)]),
  ]);
  return { cases };
}

module.exports = { run };
