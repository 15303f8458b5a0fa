/** Turns the results of the bill benchmark into tables. */
const { median, sum } = require('../figures');

/** Temporal Cloud's limits per second for one unit of provisioned capacity. */
const LIMITS = { actions: 500, requests: 1500 };
const PURPOSES = {
  task: 'the steps and their heartbeats',
  budget: 'the daily budget',
  election: "the leader's lease",
  agent: 'the replicas of knowledge',
  breaker: "the model's circuit breaker",
};

function formatSpread(values) {
  return [median(values), `${Math.min(...values)}–${Math.max(...values)}`];
}

/** Each of the `tasks` has its `actions` by workflow type, and the number of its `requests`. `together` has the same for `count` tasks at once. */
function tablesOf({ tasks, together }) {
  const seen = [...tasks, together].flatMap(({ actions }) => Object.keys(actions));
  const types = new Set([...Object.keys(PURPOSES), ...seen]);
  const formatShare = (actions = 0) => (actions / together.count).toFixed(1);
  const totals = tasks.map(({ actions }) => sum(Object.values(actions)));
  const perTask = { actions: median(totals), requests: median(tasks.map(({ requests }) => requests)) };
  return {
    types: [
      ['workflow type', 'actions per task, p50', 'range', `per task, ${together.count} at once`],
      ...[...types].map((type) => [
        `\`${type}\`: ${PURPOSES[type] ?? 'other work'}`,
        ...formatSpread(tasks.map(({ actions }) => actions[type] ?? 0)),
        formatShare(together.actions[type]),
      ]),
      ['**all**', ...formatSpread(totals), formatShare(sum(Object.values(together.actions)))],
    ],
    limits: [
      ['this team', 'limit per second', 'per task', 'tasks per second'],
      ...Object.entries(LIMITS).map(([unit, limit]) => [
        unit,
        limit.toLocaleString('en-US'),
        perTask[unit],
        (limit / perTask[unit]).toFixed(1),
      ]),
    ],
  };
}

module.exports = { tablesOf };
