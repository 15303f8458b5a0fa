// Measures the parts that a team's workers share, when the team is large, old or busy. The server keeps its default
// limit of ten updates in flight, which Temporal Cloud has too.
const { printTable } = require('./measure');
const { measureBudget } = require('./scale/budget');
const { measureKnowledge } = require('./scale/knowledge');
const { withServer } = require('./stack');

async function run({ quick }) {
  const budget = await withServer({}, (server) => measureBudget(server, quick ? 1 : 3));
  const knowledge = await withServer({}, ({ address }) => measureKnowledge(address));
  printGoals(budget, knowledge);
  printTable([
    ['senders without pauses', 'calls per second', 'reservation p50 ms', 'p99 ms'],
    ...budget.rates.map(({ senders, perSecond, p50, p99 }) => [
      senders,
      perSecond.toFixed(1),
      Math.round(p50),
      Math.round(p99),
    ]),
  ]);
  return { budget, knowledge };
}

function printGoals({ rates, firstCallMs }, knowledge) {
  const { saveAfterKillMs, eventsWith3, eventsWith12, bytesWith100, bytesWith5000 } = knowledge;
  const rateOf = (count) => rates.find(({ senders }) => senders === count).perSecond;
  const ratio = (large, small) =>
    `${(large / small).toFixed(2)} (${Math.round(large)} / ${Math.round(small)})`;
  const seconds = (ms) => `${(ms / 1000).toFixed(1)} s`;
  printTable([
    ['shared part', 'measured', 'goal'],
    [
      'calls per second under a daily budget, 30 senders relative to 10',
      ratio(rateOf(30), rateOf(10)),
      'at least 0.9',
    ],
    ['first model call after a restart, event loop 10 ms late', seconds(firstCallMs), 'at most 5 s'],
    ['a save after a kill, event loop 100 ms late', seconds(saveAfterKillMs), 'at most 40 s'],
    [
      'history events per saving task, 12 agents relative to 3',
      ratio(eventsWith12, eventsWith3),
      'at most 1.5',
    ],
    [
      'bytes that a warm worker downloads per task, 5,000 facts relative to 100',
      ratio(bytesWith5000, bytesWith100),
      'at most 2',
    ],
  ]);
}

module.exports = { run };
