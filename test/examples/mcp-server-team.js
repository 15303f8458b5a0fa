// A second team for examples/mcp-server, with the kinds of tasks that its own team lacks.
const { ApplicationFailure, defineAgent, defineTask, defineTeam } = require('cadre');
const { z } = require('zod');

const fields = { description: 'Handles a refund', input: z.object({ amount: z.number() }) };
const payer = defineAgent({
  ...fields,
  name: 'payer',
  output: z.number(),
  act: ({ amount }) => amount,
  compensate() {
    throw ApplicationFailure.nonRetryable('The bank is closed');
  },
});

const tasks = [
  defineTask({
    name: 'count',
    description: 'Counts words',
    input: z.string().transform((text) => text.split(' ')),
    run: (words) => words.length,
  }),
  defineTask({
    ...fields,
    name: 'confirm',
    run: (about, { ask }) => ask({ name: 'go', question: 'Refund this?', options: ['yes', 'no'], about }),
  }),
  defineTask({
    ...fields,
    name: 'approve',
    run: (input, { call }) => call(payer, input, { approval: true }),
  }),
  defineTask({
    ...fields,
    name: 'stick',
    async run(input, { call }) {
      await call(payer, input);
      throw ApplicationFailure.nonRetryable('broken');
    },
  }),
];

module.exports = defineTeam({ cadre: 'refunds', agents: [payer], tasks });
