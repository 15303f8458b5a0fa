// Scenarios with second tries, conversations that Cadre rebuilds, and schemas. `scenarios.js` has the format.
const assert = require('node:assert/strict');
const { z: z3 } = require('zod/v3');
const {
  CLERK,
  FIND,
  GPT,
  SEND,
  callClerk,
  callDesk,
  find,
  order,
  runOnServer,
  send,
} = require('./team-scenarios');

const since = 'bc352c14';
const REFUSED = { kind: 'error', status: 400, message: 'The provider says no' };
const RESERVE = ['reserve', { order: 'A' }];
const order3 = z3.object({ order: z3.string().describe('The id of the order') });
const write = { ...send, trusted: true, allowWritesAfterUntrusted: true };
/** Only `reserve` has a compensation. */
const writes = {
  send: write,
  reserve: { ...write, description: 'Reserves', run: () => 'reserved', compensate() {} },
};

const transfer = (agent) => [[`transfer_to_${agent}`, {}]];

function runTask({ cadre, testing }, agents, run) {
  const task = cadre.defineTask({ name: 'help', description: 'Helps', input: order, run });
  return testing.callTask('help', { order: 'A' }, { config: cadre.defineTeam({ agents, tasks: [task] }) });
}

/** Returns two agents with write tools and these options. */
function definePair({ define }, options) {
  return ['clerk', 'deputy'].map((name) =>
    define({ name, instructions: `Work as the ${name}.`, input: order, tools: writes, ...options }),
  );
}

/** Returns the options of a desk whose specialists can hand the conversation back. */
function makeHub({ define }) {
  const handoffs = ['billing', 'shipping'].map((name) =>
    define({ name, instructions: `Handle ${name}.`, tools: { find }, handoffs: ['desk'] }),
  );
  return { handoffs };
}

/** Returns the options of a desk whose delegate remembers. */
function makeRemembering({ define }) {
  return { agents: [{ agent: define({ name: 'clerk', input: order, tools: { find } }), remembers: true }] };
}

/** Sends messages to an agent with these options. Only the turns whose message starts with "Fail" must fail. */
async function chat({ testing, define }, options, messages) {
  const server = await testing.TestCadre.create({ agents: [define(options)] });
  try {
    const thread = server.client.thread('chat', { agent: 'desk' });
    for (const message of messages) {
      const result = (await thread.send(message)).result();
      await (message.startsWith('Fail') ? assert.rejects(result) : result);
    }
  } finally {
    await server.close();
  }
}

exports.CONVERSATION_SCENARIOS = {
  'delegate that uses no write tool': {
    since,
    replies: [[CLERK], 'Sent.', [FIND]],
    run(kit) {
      const clerk = kit.define({ name: 'clerk', input: order, tools: writes });
      return callDesk(kit, { agents: [clerk], tools: { find } });
    },
  },
  'delegate that uses no write tool, with a trusted output': {
    since,
    replies: [[CLERK], '{"order":"A"}'],
    run(kit) {
      const agent = kit.define({ name: 'clerk', input: order, output: order, tools: writes, trusted: true });
      return callDesk(kit, { agents: [agent] });
    },
  },
  'delegate that only reads until its step limit': {
    since,
    replies: [[CLERK], [FIND], 'Sent.'],
    run: (kit) => callClerk(kit, { tools: { find, send }, maxSteps: 2 }),
  },
  'answer that misses its schema after a write': {
    since,
    replies: [[SEND], '{"order":1}', '{"order":"A"}'],
    run: ({ call }) => call({ output: order, tools: { send } }),
  },
  'caught failure after a write': {
    since,
    replies: [[RESERVE], REFUSED, [RESERVE]],
    run(kit) {
      const [clerk, deputy] = definePair(kit);
      return runTask(kit, [clerk, deputy], (input, { call }) =>
        call(clerk, input).catch(() => call(deputy, input)),
      );
    },
  },
  'delegate that is replaced after writes': {
    since,
    models: [GPT],
    replies: [[CLERK], [SEND], [RESERVE], REFUSED, [SEND], [RESERVE], 'Reserved.'],
    run(kit) {
      const [clerk, deputy] = definePair(kit, { skills: ['orders'] });
      const desk = kit.define({ agents: [clerk] });
      const steps = [{ id: 'help', agent: 'desk', instruction: 'Help.', input: 'Hello.' }];
      return runOnServer(kit, { agents: [desk, deputy] }, { goal: 'Send A', plan: { steps } });
    },
  },
  'delegate that fails after writes': {
    since,
    replies: [[CLERK], [SEND], [RESERVE], REFUSED],
    run: (kit) => callDesk(kit, { agents: [{ agent: definePair(kit)[0], onFailure: 'return' }] }),
  },
  'chain of handoffs': {
    since,
    replies: [transfer('billing'), [FIND], transfer('desk'), transfer('shipping'), [FIND], transfer('desk')],
    run: (kit) => callDesk(kit, makeHub(kit)),
  },
  'delegate that remembers': {
    since,
    replies: [[CLERK], [FIND], 'Found.', [['clerk', { order: 'B' }]], 'Found too.'],
    run: (kit) => callDesk(kit, makeRemembering(kit)),
  },
  'chat with handoffs': {
    since,
    models: [GPT],
    replies: ['Welcome.', transfer('billing'), [FIND], 'Paid.', transfer('desk'), transfer('shipping')],
    run: (kit) => chat(kit, makeHub(kit), ['Hello.', 'Is it paid?', 'Has it left?']),
  },
  'chat with a delegate that remembers': {
    since,
    models: [GPT],
    replies: [[CLERK], [FIND], 'Found.', 'It is there.', [['clerk', { order: 'B' }]], 'Found too.'],
    run: (kit) => chat(kit, makeRemembering(kit), ['Find A.', 'Find B.']),
  },
  'chat with a failed turn': {
    since,
    models: [GPT],
    replies: ['Welcome.', [SEND], [RESERVE], REFUSED],
    run: (kit) => chat(kit, { tools: writes }, ['Hello.', 'Fail to send A.', 'Try again.']),
  },
  'Zod 3 schemas': {
    since,
    replies: [[CLERK], 'Found.', [FIND], '{"order":1}', '{"order":"A"}'],
    run(kit) {
      const agents = [kit.define({ name: 'clerk', input: order3 })];
      // The release refuses a tool with a Zod 3 schema.
      return callDesk(kit, { agents, tools: { find }, output: order3 });
    },
  },
};
