/** Turns the model's bills into tables. */
const { formatRatio } = require('../../figures');
const { LOOP_CALLS } = require('./workloads');

const PROVIDERS = { anthropic: 'Claude', openai: 'OpenAI' };
/** The highest ratio of Cadre's default bill to a peer's bill, by the peer's setting. */
const GOALS = { default: 0.5, tuned: 1.05 };

const listWorkloads = ({ turns, rows }) => ({
  team: 'the team',
  loop: `a loop of ${LOOP_CALLS} calls`,
  chat: `a chat of ${turns} turns`,
  rows: `${rows} rows`,
});

function findCents({ bills }, job) {
  return bills.find((bill) => Object.entries(job).every(([key, value]) => bill[key] === value))?.cents;
}

function makeBillTable(systems, sizes) {
  const formatCell = (system, job) =>
    ['default', 'tuned']
      .map((setting) => findCents(system, { ...job, setting })?.toFixed(1) ?? '-')
      .join(' / ');
  return [
    ['US cents for input, simulated cache: default / tuned', ...systems.map(({ title }) => title)],
    ...Object.entries(PROVIDERS).flatMap(([provider, providerTitle]) =>
      Object.entries(listWorkloads(sizes)).map(([workload, title]) => [
        `${providerTitle}, ${title}`,
        ...systems.map((system) => formatCell(system, { provider, workload })),
      ]),
    ),
  ];
}

/** Compares Cadre's default settings with the cheapest peer. The team has no goal. */
function makeBillGoals(cadre, peers, sizes) {
  const { team: _team, ...workloads } = listWorkloads(sizes);
  return [
    ["Cadre's default bill on Claude, relative to the cheapest peer", 'measured', 'goal'],
    ...Object.entries(workloads).flatMap(([workload, title]) =>
      Object.entries(GOALS).map(([setting, goal]) => {
        const job = { provider: 'anthropic', workload };
        const cheapest = Math.min(...peers.map((peer) => findCents(peer, { ...job, setting })));
        const ratio = findCents(cadre, { ...job, setting: 'default' }) / cheapest;
        return [`${title}, ${setting} peers`, formatRatio(ratio), goal];
      }),
    ),
  ];
}

module.exports = { makeBillGoals, makeBillTable };
