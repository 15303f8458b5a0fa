const { defineTeam, modelAgent } = require('../../dist');

const support = modelAgent({
  name: 'support',
  description: 'Helps',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
});

module.exports = defineTeam({ agents: [support] });
