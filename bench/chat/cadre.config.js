const { z } = require('zod');
const { defineTeam, modelAgent } = require('../../dist');
const { INSTRUCTIONS, lookUp } = require('./work');

const order = {
  description: 'Looks up an order',
  input: z.object({ order: z.string() }),
  effect: 'read',
  trusted: true,
  run: lookUp,
};
const support = modelAgent({
  name: 'support',
  description: 'Helps',
  model: 'compatible/chat',
  instructions: INSTRUCTIONS,
  tools: { order },
});

module.exports = defineTeam({ agents: [support] });
