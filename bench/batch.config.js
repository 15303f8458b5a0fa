// The team of batch-growth.js: three short steps per row.
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam } = require('../dist');

const schema = z.object({ text: z.string(), n: z.number() });
const agent = (name, act) => defineAgent({ name, description: name, input: schema, output: schema, act });

const steps = [1, 2, 3].map((number) => agent(`step${number}`, ({ text, n }) => ({ text, n: n + number })));
const short = defineTask({
  name: 'short',
  description: 'three steps',
  input: schema,
  async run(row, { call }) {
    let value = row;
    for (const step of steps) value = await call(step, value);
    return value;
  },
});

module.exports = defineTeam({ agents: steps, tasks: [short] });
