// Scenarios in which a model reads how other work has ended, or has a role in a team. `scenarios.js` has the format.
const { join } = require('node:path');
const { z } = require('zod');

const since = 'd0d9f378';
const [GPT, CLAUDE, LOCAL] = ['openai/gpt-5-mini', 'anthropic/claude-sonnet-4-6', 'compatible/local'];
const order = z.object({ order: z.string() });
const find = { description: 'Finds an order', input: order, effect: 'read', run: () => 'found' };
const send = { description: 'Sends an order', input: order, effect: 'write', run: () => 'sent' };
const [FIND, SEND, CLERK] = ['find', 'send', 'clerk'].map((name) => [name, { order: 'A' }]);
const MCP_TOOLS = ['plain', 'repeated', 'wrapped', 'structured', 'picture', 'resources', 'failing'];
/** A write after untrusted text asks a person. */
const REFUSAL = { '2.approval': 'no' };
const CHOICES = ['ship', 'wait'];
const ballot = z.object({ choice: z.string(), reason: z.string() });
const plan = z.object({
  steps: z.array(z.object({ id: z.string(), agent: z.string(), instruction: z.string() })),
});
const PLAN = '{"steps":[{"id":"look","agent":"clerk","instruction":"Find it."}]}';

const cutOff = (text) => ({ kind: 'answer', text, finish: 'length' });

function fail() {
  throw new Error('The carrier is closed');
}

/** Runs a task that calls an agent with these options. */
function callDesk({ cadre, testing, define }, options, answers = {}) {
  const desk = define(options);
  const task = cadre.defineTask({
    name: 'help',
    description: 'Helps',
    input: order,
    run: (_input, { call }) => call(desk, 'Hello.'),
  });
  const config = cadre.defineTeam({ agents: [desk], tasks: [task] });
  return testing.callTask('help', { order: 'A' }, { config, answers });
}

/** Runs an agent whose delegate has these options. */
function callClerk(kit, options) {
  const agent = kit.define({ name: 'clerk', input: order, ...options });
  return callDesk(kit, { agents: [agent] });
}

/** Votes, planners and replacements need a server. */
async function runOnServer({ testing }, team, input) {
  const server = await testing.TestCadre.create(team);
  try {
    return await server.run(input);
  } finally {
    await server.close();
  }
}

const TEAM_SCENARIOS = {
  'delegate that finishes': {
    since,
    replies: [[CLERK], [SEND], 'Sent.'],
    run: (kit) => callClerk(kit, { tools: { send } }),
  },
  'delegate at its step limit': {
    since,
    replies: [[CLERK], [FIND], 'Found.'],
    run: (kit) => callClerk(kit, { tools: { find }, maxSteps: 2 }),
  },
  'delegate whose write fails': {
    since,
    replies: [[CLERK], [SEND], 'Sent.'],
    run(kit) {
      const agent = kit.define({ name: 'clerk', input: order, tools: { send: { ...send, run: fail } } });
      return callDesk(kit, { agents: [{ agent, onFailure: 'return' }] });
    },
  },
  'delegate whose write is refused': {
    since,
    replies: [[CLERK], [FIND], [SEND], 'Sent.'],
    run(kit) {
      const clerk = kit.define({ name: 'clerk', input: order, tools: { find, send } });
      return callDesk(kit, { agents: [clerk] }, REFUSAL);
    },
  },
  'delegate that is silent after a write': {
    since,
    replies: [[CLERK], [SEND], '', 'Sent.'],
    run: (kit) => callClerk(kit, { tools: { send } }),
  },
  'delegate that fails': {
    since,
    replies: [[CLERK]],
    run({ cadre, ...kit }) {
      const agent = cadre.defineAgent({
        name: 'clerk',
        description: 'Sends',
        input: order,
        output: z.string(),
        act() {
          throw cadre.ApplicationFailure.nonRetryable('The carrier is closed');
        },
      });
      return callDesk({ cadre, ...kit }, { agents: [{ agent, onFailure: 'return' }] });
    },
  },
  'delegate that is called twice': {
    since,
    replies: [[CLERK], 'Found.', [['clerk', { order: 'B' }]], 'Found too.'],
    run: (kit) => callClerk(kit, {}),
  },
  'two handoffs after a tool': {
    since,
    replies: [[FIND], [['transfer_to_manager', {}]], [['transfer_to_owner', {}]]],
    run(kit) {
      const manager = kit.define({ name: 'manager', handoffs: [kit.define({ name: 'owner' })] });
      return callDesk(kit, { tools: { find }, handoffs: [manager] });
    },
  },
  'voters and an arbiter': {
    since,
    models: [GPT],
    replies({ system }) {
      if (system.includes('Plain.')) return 'wait';
      if (system.includes('Spoil.')) return 'Wait.';
      return '{"choice":"wait","reason":"A test fails."}';
    },
    run(kit) {
      const agents = [
        kit.define({ name: 'plain', instructions: 'Plain.' }),
        kit.define({ name: 'careful', model: CLAUDE, output: ballot }),
        kit.define({ name: 'sloppy', model: LOCAL, instructions: 'Spoil.' }),
        kit.define({ name: 'arbiter', input: z.any(), output: ballot }),
      ];
      const vote = (id, voters) => ({
        id,
        vote: { agents: voters, choices: CHOICES },
        instruction: `Decide on the ${id}.`,
        input: 'Can it go out?',
      });
      // Each vote needs both voters. The arbiter gets ballots in the order of their arrival, so it gets only one.
      const steps = [vote('release', ['plain', 'careful']), vote('patch', ['careful', 'sloppy'])];
      return runOnServer(kit, { agents }, { goal: 'Release', plan: { steps } });
    },
  },
  'planner on a server': {
    since,
    models: [GPT],
    replies: [PLAN],
    run(kit) {
      // The default prompt has the names of the queues, which differ in each test.
      const prompt = ({ goal }) => goal;
      const planner = kit.define({ name: 'planner', input: z.any(), output: plan, prompt });
      const clerk = kit.define({ name: 'clerk', input: z.any() });
      return runOnServer(kit, { agents: [planner, clerk] }, { goal: 'Find order A' });
    },
  },
  'planner with the default prompt': {
    since,
    replies: [PLAN],
    run({ call }) {
      const agents = [{ name: 'clerk', description: 'Finds', skills: [], queue: { name: 'shop' } }];
      const input = { goal: 'Find order A', roster: { agents, openBreakers: [] } };
      return call({ name: 'planner', input: z.any(), output: plan }, input);
    },
  },
  'cut-off text': { since, replies: [cutOff('Once upon')], run: ({ call }) => call({}) },
  'cut-off text at a limit of the user': {
    since,
    replies: [cutOff('Once upon')],
    run: ({ call }) => call({ maxOutputTokens: 50 }),
  },
  'cut-off output': {
    since,
    replies: [cutOff('{"order":'), '{"order":"A"}'],
    run: ({ call }) => call({ output: order }),
  },
  'repair before the last call': {
    since,
    replies: ['No JSON.', '{"order":"A"}'],
    run: ({ call }) => call({ output: order, tools: { find }, maxSteps: 2 }),
  },
  'MCP results': {
    since,
    replies: [MCP_TOOLS.map((name) => [`shop_${name}`, {}])],
    async run({ cadre, call }) {
      const tools = Object.fromEntries(MCP_TOOLS.map((name) => [name, { effect: 'read' }]));
      const shop = { command: process.execPath, args: [join(__dirname, 'mcp-server.js')], tools };
      try {
        return await call({ mcp: { shop } });
      } finally {
        await cadre.closeMcpServers();
      }
    },
  },
};

module.exports = {
  CLERK,
  FIND,
  GPT,
  REFUSAL,
  SEND,
  TEAM_SCENARIOS,
  callClerk,
  callDesk,
  find,
  order,
  runOnServer,
  send,
};
