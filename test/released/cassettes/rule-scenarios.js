// Scenarios with required work, files that a model passes, and calls with a conversation. `scenarios.js` has the format.
const { z } = require('zod');
const { CLERK, FIND, GPT, SEND, callDesk, find, order, send } = require('./team-scenarios');

const since = '5615c2b3';
const write = { ...send, trusted: true, allowWritesAfterUntrusted: true };

exports.RULE_SCENARIOS = {
  'required call that is missing': {
    since,
    replies: ['Sent.', [SEND]],
    run: (kit) => callDesk(kit, { tools: { find, send: write }, calls: { send: 1, find: { max: 2 } } }),
  },
  'call above its limit': {
    since,
    replies: [[SEND], [['send', { order: 'B' }]]],
    run: (kit) => callDesk(kit, { tools: { send: write }, calls: { send: { max: 1 } } }),
  },
  'required delegate': {
    since,
    replies: ['Found.', [CLERK], [FIND], 'Found.'],
    run(kit) {
      const clerk = kit.define({ name: 'clerk', input: order, tools: { find } });
      return callDesk(kit, { agents: [clerk], calls: { clerk: 1 } });
    },
  },
  'answer that fails its check': {
    since,
    replies: ['Maybe.'],
    run: (kit) => callDesk(kit, { check: (answer) => (answer === 'Done.' ? undefined : 'It is vague') }),
  },
  'file that a model passes by its name': {
    since,
    replies: ['other.txt', 'note.txt'].map((note) => [['file', { note }]]),
    async run({ cadre, call, artifacts }) {
      const note = await cadre.storeFile(artifacts, new File(['A note'], 'note.txt', { type: 'text/plain' }));
      const input = z.object({ note: cadre.file({ accept: ['text/plain'] }) });
      return call({ input, tools: { file: { ...find, input } } }, { note }, { artifacts });
    },
  },
  'chat whose code calls with a conversation': {
    since,
    models: [GPT],
    replies: [[FIND], 'Found.'],
    async run({ cadre, testing, define }) {
      const desk = define({ tools: { find } });
      const front = cadre.defineAgent({
        name: 'front',
        description: 'Passes messages on',
        input: z.string(),
        output: z.string(),
        act: (text, { call }) => call(desk, text, { conversation: 'customer' }),
      });
      const server = await testing.TestCadre.create({ agents: [front, desk] });
      try {
        const thread = server.client.thread('chat', { agent: 'front' });
        for (const message of ['Find A.', 'Thanks.']) await (await thread.send(message)).result();
      } finally {
        await server.close();
      }
    },
  },
};
