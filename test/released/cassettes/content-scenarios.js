// Scenarios with errors of tools, pictures, summaries and settings. `scenarios.js` has the format.
const { z } = require('zod');
const { png } = require('../../models/pictures/png');
const { FIND, GPT, SEND, callDesk, find, send } = require('./team-scenarios');

const since = '8f14125f';
const OVERFLOW = { kind: 'error', status: 400, message: 'This exceeds the maximum context length' };
const write = { ...send, trusted: true, allowWritesAfterUntrusted: true };
const page = { ...find, run: () => 'A long page. '.repeat(500) };

function fail() {
  throw new Error('The "carrier" is closed');
}

async function chat({ testing, define }, messages) {
  const server = await testing.TestCadre.create({ agents: [define({})] });
  try {
    const thread = server.client.thread('chat', { agent: 'desk' });
    for (const message of messages) await (await thread.send(message)).result();
  } finally {
    await server.close();
  }
}

exports.CONTENT_SCENARIOS = {
  'tools that throw': {
    since,
    replies: [[FIND, ['look', { order: 'A' }]]],
    run: ({ call }) =>
      call({ tools: { find: { ...find, run: fail }, look: { ...find, trusted: true, run: fail } } }),
  },
  'recovery check': {
    since,
    replies: [[SEND], [['post', { order: 'A' }]], 'Posted.', 'yes'],
    run: (kit) => callDesk(kit, { tools: { send: { ...write, run: fail }, post: write } }),
  },
  'picture of a tool': {
    since,
    replies: [[FIND]],
    run({ call }) {
      const value = [
        { type: 'text', text: 'Taken' },
        { type: 'image-data', mediaType: 'image/png', data: png('a', 90) },
      ];
      const toModelOutput = () => ({ type: 'content', value });
      return call({
        tools: { find: { inputSchema: find.input, execute: find.run, toModelOutput, effect: 'read' } },
      });
    },
  },
  'picture and PDF in the input': {
    since,
    async run({ cadre, call, artifacts }) {
      const given = [
        new File([Buffer.from(png('a', 90), 'base64')], 'photo.png', { type: 'image/png' }),
        new File(['%PDF-1.4\n%%EOF\n'], 'bill.pdf', { type: 'application/pdf' }),
      ];
      const files = await Promise.all(given.map((file) => cadre.storeFile(artifacts, file)));
      return call({ input: z.any() }, files, { artifacts });
    },
  },
  'reasoning effort': {
    since,
    replies: [[FIND]],
    run: ({ call }) => call({ tools: { find }, reasoningEffort: 'low' }),
  },
  'summary of a step': {
    since,
    models: [GPT],
    replies: [[FIND], [['find', { order: 'B' }]], OVERFLOW, 'The gist.'],
    run: (kit) => callDesk(kit, { tools: { find: page } }),
  },
  'summary of a chat': {
    since,
    models: [GPT],
    replies: ['One.', 'Two.', OVERFLOW, 'The gist.', 'Three.'],
    run: (kit) => chat(kit, ['First. '.repeat(500), 'Second.', 'Third.', 'Fourth.']),
  },
};
