/** The agents and tasks whose cost must grow in step with their work. */
const { setImmediate: nextTurn } = require('node:timers/promises');
const { setFlagsFromString } = require('node:v8');
const { runInNewContext } = require('node:vm');
const { tool } = require('ai');
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam, modelAgent } = require('../../dist');
const { ScriptedModel } = require('../../dist/testing');
const { png } = require('../../test/models/pictures/png');

const MODEL = 'openai/gpt-6-luna';
const PICTURE_BYTES = 500_000;
const PROMPT_BYTES = 200_000;

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc');

/** The worker's counters. `retained`: its memory at the last request of a step with pictures. */
const counters = { listed: 0, sent: 0, retained: 0 };

async function measureRetained() {
  for (let round = 0; round < 2; round += 1) await nextTurn().then(() => collect());
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

const agent = (name, act) =>
  defineAgent({ name, description: name, input: z.any(), output: z.unknown(), act });
const task = (name, run) => defineTask({ name, description: name, input: z.any(), run });
const callTool = (name, input) => ({ kind: 'answer', toolCalls: [{ name, input }] });

const probe = agent('probe', async () => ({ ...counters, retainedNow: await measureRetained() }));

const helper = agent('helper', ({ item, knows }, { knowledge }) => {
  if (knows) knowledge.lastWriteMap('items').set(`${item}`, 'done');
  return item;
});

const lead = agent('lead', async ({ calls, knows }, { call, knowledge }) => {
  for (let item = 0; item < calls; item += 1) {
    if (knows) knowledge.lastWriteMap('items').set(`${item}`, 'open');
    await call(helper, { item, knows });
    if (knows) await knowledge.lastWriteMap('items').get(`${item}`);
  }
});

/** Each of its tasks stores the same change to knowledge. */
const clerk = modelAgent({
  name: 'clerk',
  description: 'Refunds',
  instructions: 'Refund the order.',
  model: ScriptedModel.imitate(MODEL, ({ turn }) => (turn === 1 ? callTool('refund', {}) : 'Refunded.')),
  tools: {
    refund: {
      description: 'Refunds',
      input: z.object({}),
      trusted: true,
      run(_input, { knowledge }) {
        knowledge.counter('refunds').increment(1);
        return 'Done';
      },
      compensate() {},
    },
  },
});

const reader = modelAgent({
  name: 'reader',
  description: 'Reads',
  instructions: 'Read.'.padEnd(PROMPT_BYTES, ' Read.'),
  model: ScriptedModel.imitate(MODEL, () => 'Read.'),
});

const viewer = modelAgent({
  name: 'viewer',
  description: 'Takes screenshots',
  instructions: 'Look.',
  maxSteps: 200,
  model: ScriptedModel.imitate(MODEL, async ({ turn, bytes, messages }) => {
    counters.sent += bytes;
    const [, pictures] = /(\d+) pictures/.exec(messages.find(({ role }) => role === 'user').text);
    if (turn <= Number(pictures)) return callTool('shot', { label: `page ${turn}` });
    counters.retained = await measureRetained();
    return 'Seen.';
  }),
  tools: {
    shot: {
      ...tool({
        inputSchema: z.object({ label: z.string() }),
        execute: ({ label }) => label,
        toModelOutput: ({ output }) => ({
          type: 'content',
          value: [{ type: 'image-data', mediaType: 'image/png', data: png(output, PICTURE_BYTES) }],
        }),
      }),
      effect: 'read',
    },
  },
});

/** Returns the team. Its agent `probe` counts the records that `artifacts` lists. */
function createTenfoldTeam(artifacts) {
  const listRecords = artifacts.listRecords.bind(artifacts);
  artifacts.listRecords = async function* (...given) {
    for await (const record of listRecords(...given)) {
      counters.listed += 1;
      yield record;
    }
  };
  return defineTeam({
    agents: [probe, helper, lead, clerk, reader, viewer],
    tasks: [
      task('probe', (_, { call }) => call(probe, null)),
      task('lead', (job, { call }) => call(lead, job)),
      task('refund', (order, { call }) => call(clerk, `Order ${order}`)),
      task('read', async (calls, { call }) => {
        for (let page = 0; page < calls; page += 1) await call(reader, `Page ${page}`);
      }),
      task('look', (pictures, { call }) => call(viewer, `Take ${pictures} pictures`)),
    ],
  });
}

module.exports = { createTenfoldTeam };
