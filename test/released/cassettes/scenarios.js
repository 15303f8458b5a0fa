// Programs that make Cadre send its own texts to a model. Each release records those that it can run.
const { mkdirSync, readFileSync, symlinkSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { z } = require('zod');
const { CONTENT_SCENARIOS } = require('./content-scenarios');
const { CONVERSATION_SCENARIOS } = require('./conversation-scenarios');
const { googleModel } = require('./google-model');
const { RULE_SCENARIOS } = require('./rule-scenarios');
const { REFUSAL, TEAM_SCENARIOS, callDesk } = require('./team-scenarios');

const RELEASES = [
  '0.1.0',
  'f890a82',
  'abab908d',
  '9ef85176',
  'b730a9a5',
  'd0d9f378',
  'bc352c14',
  '5615c2b3',
  'b54783c7',
  '8f14125f',
];
const MODELS = ['openai/gpt-5-mini', 'anthropic/claude-sonnet-4-6', 'compatible/local'];
const WORKBOOK = join(__dirname, '../../features/batch/client/fixtures/orders.xlsx');
const order = z.object({ order: z.string() });
const find = { description: 'Finds an order', input: order, effect: 'read', run: () => 'found' };
const FIND = ['find', { order: 'A' }];

/**
 * `since`: the first release with the feature. `replies`: the model's texts or tool calls, before it answers "Done.".
 * If models run in parallel, `replies` is a function that returns the reply to a request.
 * `run` gets the result of `makeKit`.
 */
const SCENARIOS = {
  tools: { replies: [[FIND]], run: ({ call }) => call({ tools: { find } }) },
  'wrong calls': {
    replies: [
      [
        ['find', {}],
        ['missing', {}],
      ],
    ],
    run: ({ call }) => call({ tools: { find } }),
  },
  'empty instruction': {
    async run({ call }) {
      await call({}, 'Hello.', { instruction: '' });
      await call({}, 'Hello.', { instruction: '', inputFrom: ['first'] });
      await call({ input: z.any() }, null, { instruction: '' });
      await call({ input: z.any() }, { goal: '', instruction: '', needs: { first: 1 } }, { instruction: '' });
    },
  },
  'generated goal': {
    async run({ call }) {
      for (const input of ['Hello.', null])
        await call({ input: z.any() }, input, { goal: 'greet', generatedGoal: true, instruction: '' });
    },
  },
  'repaired output': {
    replies: ['No JSON.', '{"order":1}', '{"order":"A"}'],
    run: ({ call }) => call({ output: order }),
  },
  'output with tools': {
    replies: [[FIND], '{"order":"A"}'],
    run: ({ call }) => call({ output: order, tools: { find } }),
  },
  'last call': { replies: [[FIND]], run: ({ call }) => call({ tools: { find }, maxSteps: 2 }) },
  'refused write': {
    replies: [[FIND], [['send', { order: 'A' }]]],
    run: ({ call }) =>
      call({ tools: { find, send: { ...find, effect: 'write' } } }, 'Hello.', { answers: REFUSAL }),
  },
  'file tools': {
    replies: [
      [
        ...['a.txt', 'missing', 'binary', 'link', '../a', 'a\0'].map((path) => ['readFile', { path }]),
        ['listFiles', {}],
      ],
    ],
    run({ cadre, call, folder }) {
      writeFileSync(join(folder, 'a.txt'), 'a');
      writeFileSync(join(folder, 'binary'), Buffer.from([0, 255, 0, 1]));
      symlinkSync('nothing', join(folder, 'link'));
      return call({ tools: cadre.fileTools({ root: folder, write: true }) });
    },
  },
  'fetch tool': {
    replies: [
      [
        ['fetch', { url: 'no address' }],
        ['fetch', { url: 'data:,a' }],
      ],
    ],
    run: ({ cadre, call }) => call({ tools: { fetch: cadre.fetchTool({ allow: ['shop.invalid'] }) } }),
  },
  'delegate and handoff': {
    since: 'abab908d',
    replies: [[['clerk', { order: 'A' }]], 'Found.', [['transfer_to_manager', {}]]],
    run({ cadre, testing, define }) {
      const desk = define({
        agents: [define({ name: 'clerk', input: order })],
        handoffs: [define({ name: 'manager' })],
      });
      const task = cadre.defineTask({
        name: 'help',
        description: 'Helps',
        input: order,
        run: (_input, { call }) => call(desk, 'Hello.'),
      });
      return testing.callTask(
        'help',
        { order: 'A' },
        { config: cadre.defineTeam({ agents: [desk], tasks: [task] }) },
      );
    },
  },
  memory: {
    since: '9ef85176',
    replies: [
      [
        ['recall', { query: 'tea' }],
        ['forget', { id: 'none' }],
      ],
    ],
    run: ({ call }) => call({ memory: { per: 'user' } }, 'Hello.', { context: { user: 'ada' } }),
  },
  workspace: {
    since: '9ef85176',
    models: MODELS.slice(0, 1),
    replies: [
      [
        ['write_file', { path: 'a.txt', content: 'a a' }],
        ['edit_file', { path: 'a.txt', old: 'a', new: 'b' }],
        ['edit_file', { path: 'a.txt', old: 'a', new: 'b', all: true }],
        ['bash', { command: 'cat a.txt missing' }],
        ...['a.txt', 'binary', 'missing'].map((path) => ['read_file', { path }]),
        ['search_files', { text: 'nothing' }],
        ['list_files', {}],
      ],
    ],
    async run({ cadre, call, folder, artifacts }) {
      writeFileSync(join(folder, 'binary'), Buffer.from([0, 0, 0, 255, 0, 1, 0]));
      const files = await cadre.storeFolder(artifacts, folder);
      return call({ workspace: { from: () => files } }, 'Hello.', { artifacts });
    },
  },
  'office documents': {
    since: '9ef85176',
    models: ['google'],
    async run({ cadre, call, artifacts }) {
      const given = [new File([readFileSync(WORKBOOK)], 'orders.xlsx'), new File(['A note'], 'note.txt')];
      const files = await Promise.all(given.map((file) => cadre.storeFile(artifacts, file)));
      return call({ model: googleModel, stream: false, input: z.any() }, files, {
        artifacts,
        instruction: '',
      });
    },
  },
  'note on the board': {
    since: 'b54783c7',
    replies: [[['postNote', { text: 'Order A is late.' }]]],
    run: (kit) => callDesk(kit, { board: true }),
  },
  'tool call as text': {
    since: 'b54783c7',
    replies: ['<tool_call>{"name":"find","arguments":{"order":"A"}}</tool_call>', [FIND]],
    run: ({ call }) => call({ tools: { find } }),
  },
  ...TEAM_SCENARIOS,
  ...CONVERSATION_SCENARIOS,
  ...RULE_SCENARIOS,
  ...CONTENT_SCENARIOS,
};

/** Returns the scenarios of a release, once per model. */
function listScenarios(release) {
  return Object.entries(SCENARIOS)
    .filter(([, { since }]) => RELEASES.indexOf(since) <= RELEASES.indexOf(release))
    .flatMap(([name, { models = MODELS, replies = [], run }]) =>
      models.map((model) => ({ title: `${name}, ${model}`, model, replies, run })),
    );
}

/** `cadre`, `testing` and `client` are the entry points of one version. `folder` is a temporary folder. */
function makeKit({ cadre, testing, client, model, folder: parent }) {
  const artifacts = new client.FileArtifactStore(join(parent, 'artifacts'));
  const folder = join(parent, 'files');
  mkdirSync(folder);
  const define = (options) =>
    cadre.modelAgent({ name: 'desk', description: 'Helps', instructions: 'Help.', model, ...options });
  const call = (options, input = 'Hello.', context = {}) =>
    testing.callAgent(define(options), input, context);
  return { cadre, testing, folder, artifacts, define, call };
}

function connectModels({ openai, anthropic, compatible }) {
  Object.assign(process.env, {
    OPENAI_API_KEY: 'key-for-tests',
    ANTHROPIC_API_KEY: 'key-for-tests',
    OPENAI_BASE_URL: openai,
    ANTHROPIC_BASE_URL: anthropic,
    CADRE_MODEL_URL: compatible,
  });
}

module.exports = { RELEASES, connectModels, listScenarios, makeKit };
