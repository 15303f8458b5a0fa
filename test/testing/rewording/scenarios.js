// The scenarios of the latest release, and those with summaries. `test/released/cassettes/scenarios.js` has the format.
const { RELEASES, listScenarios } = require('../../released/cassettes/scenarios');
const { FIND, GPT, callDesk, find } = require('../../released/cassettes/team-scenarios');

const OVERFLOW = { kind: 'error', status: 400, message: 'This exceeds the maximum context length' };
const page = { ...find, run: () => 'A long page. '.repeat(500) };

async function chat({ testing, define }, messages) {
  const server = await testing.TestCadre.create({ agents: [define({})] });
  try {
    const thread = server.client.thread('chat', { agent: 'desk' });
    for (const message of messages) await (await thread.send(message)).result();
  } finally {
    await server.close();
  }
}

const SUMMARIES = [
  {
    title: 'summary of a step',
    model: GPT,
    replies: [[FIND], [['find', { order: 'B' }]], OVERFLOW, 'The gist.'],
    run: (kit) => callDesk(kit, { tools: { find: page } }),
  },
  {
    title: 'summary of a chat',
    model: GPT,
    replies: ['One.', 'Two.', OVERFLOW, 'The gist.', 'Three.'],
    run: (kit) => chat(kit, ['First. '.repeat(500), 'Second.', 'Third.', 'Fourth.']),
  },
];

/** Each scenario runs once. They take turns with the APIs. */
function chooseModels(scenarios) {
  const groups = new Map();
  for (const scenario of scenarios) groups.set(scenario.run, [...(groups.get(scenario.run) ?? []), scenario]);
  return [...groups.values()].map((group, index) => group[index % group.length]);
}

exports.SCENARIOS = [...chooseModels(listScenarios(RELEASES.at(-1))), ...SUMMARIES];
